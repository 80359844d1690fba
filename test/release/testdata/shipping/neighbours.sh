# Deploys and undeploys the project backup beside the objects of other teams. Each case is a
# function with a namespace of its own. The arguments are a folder to work in, and the cases.
set -eux
cases=$2
set -- '' '' '' "$1"
. "$(dirname "$0")/operator.sh"

enforce=pod-security.kubernetes.io/enforce
overlay=config/neighbours
mkdir -p $overlay

# Writes the overlay for the case's namespace. The argument is the Namespace's further metadata.
overlay() {
	cat >$overlay/kustomization.yaml <<-END
		namespace: $namespace
		resources: [../default]
		patches:
		- target: {kind: Namespace}
		  patch: '{kind: any, metadata: {name: any, ${1-}}}'
	END
}

run() { make -o generate "$@" CONFIG=$overlay >"$work/said" 2>&1 || { cat "$work/said"; exit 1; }; }
said() { grep -F -e "$1" "$work/said" || { cat "$work/said"; exit 1; }; }
silent() { if grep -F -e "$1" "$work/said"; then exit 1; fi; }
label() { kubectl get namespace "$namespace" -o "go-template={{or (index .metadata.labels \"$1\") \"none\"}}"; }

undeploy() {
	run undeploy "$@"
	test -z "$(kubectl -n "$namespace" get deployment/backup-controller-manager crd/backups.storage.acme.io --ignore-not-found -o name)"
}
stays() {
	test "$(kubectl get namespace "$namespace" -o 'jsonpath={.status.phase}')" = Active
	said "The namespace $namespace was not deleted, because $1"
	said "delete namespace $namespace"
}
gone() { test -z "$(kubectl get namespace "$namespace" --ignore-not-found -o name)"; }

# Applies a namespace as its team would. The arguments are its labels, and flags for kubectl.
theirs() {
	labels=$1
	shift
	kubectl apply "$@" -f - <<-END
		apiVersion: v1
		kind: Namespace
		metadata: {name: $namespace, labels: {$labels}}
	END
}
claim() {
	kubectl -n "$namespace" create -f - <<-END
		apiVersion: v1
		kind: PersistentVolumeClaim
		metadata: {name: data, ${1-}}
		spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
	END
}

# The project's own namespace follows the manifests, and goes with what the operator has left.
new() {
	overlay 'labels: {tier: one, mesh: "on"}'
	run deploy
	test "$(label $enforce) $(label tier)" = 'restricted one'
	overlay "labels: {tier: two, $enforce: baseline}"
	run deploy
	silent warning
	test "$(label $enforce) $(label tier) $(label mesh)" = 'baseline two none'

	kubectl -n "$namespace" create secret generic backup-webhook-cert
	printf 'apiVersion: coordination.k8s.io/v1\nkind: Lease\nmetadata: {name: backup-leader.storage.acme.io}\n' | kubectl -n "$namespace" create -f -
	undeploy
	gone
	undeploy
	silent 'was not deleted'
}

# The neighbour uses the same field manager as kubectl apply --server-side in make deploy.
shared() {
	theirs "$enforce: privileged, team: theirs" --server-side
	kubectl -n "$namespace" create deployment neighbour --image=any
	claim
	overlay 'labels: {team: ours, mesh: "on"}'
	for _ in 1 2; do
		run deploy
		test "$(label $enforce) $(label team) $(label mesh)" = 'privileged theirs on'
		said "kubectl label --overwrite namespace $namespace $enforce=restricted team=ours"
	done
	kubectl -n "$namespace" run root --image=any

	for _ in 1 2; do
		undeploy
		stays 'it does not have the annotation'
	done
	kubectl -n "$namespace" get deployment/neighbour pvc/data pod/root
}

# An empty namespace of others stays too, and gets no Pod Security level.
unlabelled() {
	theirs 'team: theirs'
	overlay 'labels: {mesh: "on"}'
	run deploy
	test "$(label $enforce) $(label team) $(label mesh)" = 'none theirs on'
	undeploy
	stays 'it does not have the annotation'
}

joined() {
	overlay
	run deploy
	kubectl label --overwrite namespace "$namespace" $enforce=privileged
	run deploy
	test "$(label $enforce)" = privileged
	kubectl label namespace "$namespace" $enforce-
	run deploy
	test "$(label $enforce)" = none

	# The claim's owner is not in the namespace.
	uid=$(kubectl create clusterrole neighbour --verb=get --resource=pods -o 'jsonpath={.metadata.uid}')
	claim "ownerReferences: [{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, name: neighbour, uid: $uid}]"
	kubectl -n "$namespace" create secret generic password
	undeploy
	stays 'it contains PersistentVolumeClaim/data, Secret/password.'
}

# make deploy of earlier releases applied the whole installer.
earlier() {
	overlay 'labels: {mesh: "on"}'
	run build-installer
	kubectl apply --server-side --force-conflicts -f dist/install.yaml
	run deploy
	silent warning
	overlay
	run deploy
	test "$(label mesh)" = on
	test "$(label $enforce)" = restricted
	undeploy
	stays 'it does not have the annotation'

	kubectl annotate namespace "$namespace" wherry.dev/created-by=backup
	undeploy
	gone
}

terminating() {
	overlay
	run deploy
	kubectl -n "$namespace" create configmap held
	kubectl -n "$namespace" patch configmap held --type=merge -p '{"metadata":{"finalizers":["acme.io/test"]}}'
	kubectl delete namespace "$namespace" --wait=false
	undeploy
	said 'is already being deleted'
	refused 'Nothing was changed' make -o generate deploy CONFIG=$overlay
	refused NotFound kubectl get crd backups.storage.acme.io
}

# The user may delete namespaces, but at first not read them, and then not list all their objects.
restricted() {
	overlay
	run deploy
	kubectl create clusterrole restricted --verb=delete --resource=namespaces
	kubectl create clusterrolebinding restricted --clusterrole=restricted --user=restricted
	echo "$only_for_namespaces"' exec kubectl --as=restricted "$@"' >"$work/kubectl"
	with_kubectl "sh $work/kubectl"
	undeploy -f "$work/Makefile"
	stays 'it cannot be read'
	refused 'To deploy without reading it' make -o generate deploy CONFIG=$overlay -f "$work/Makefile"
	refused NotFound kubectl get crd backups.storage.acme.io

	kubectl -n "$namespace" create role reader --verb=get --resource=namespaces
	kubectl -n "$namespace" create rolebinding reader --role=reader --user=restricted
	retry kubectl --as=restricted get namespace "$namespace"
	undeploy -f "$work/Makefile"
	stays 'its objects cannot be listed'
}

absent() {
	theirs "$enforce: privileged"
	overlay 'annotations: {config.kubernetes.io/local-config: "true"}'
	run deploy
	undeploy
	silent "namespace $namespace"
	test "$(label $enforce)" = privileged
}

# Each Namespace is judged by itself, also in a list.
several() {
	theirs 'team: theirs'
	cat >$overlay/all.yaml <<-END
		apiVersion: v1
		kind: List
		items:
		- {apiVersion: v1, kind: Namespace, metadata: {name: several}}
		- {apiVersion: v1, kind: Namespace, metadata: {name: second}}
		- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: second}}
	END
	run deploy RENDER="cat $overlay/all.yaml"
	kubectl -n second get configmap settings
	undeploy RENDER="cat $overlay/all.yaml"
	stays 'it does not have the annotation'
	namespace=second
	gone
}

# An aggregated API that is down may hold a neighbour's objects.
unavailable() {
	overlay
	run deploy
	kubectl create -f - <<-END
		apiVersion: apiregistration.k8s.io/v1
		kind: APIService
		metadata: {name: v1.down.acme.io}
		spec: {group: down.acme.io, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: missing}}
	END
	retry sh -c 'kubectl get --raw=/apis | grep -q down.acme.io'
	undeploy
	stays 'its objects cannot be listed'
	said down.acme.io/v1

	kubectl delete apiservice v1.down.acme.io
	retry sh -c '! kubectl get --raw=/apis | grep -q down.acme.io'
	undeploy
	gone
}

# An invalid Namespace changes nothing, not even a valid one that comes before it.
invalid() {
	overlay
	run deploy
	for mistake in 'labels: {monitored: true}=metadata.labels[monitored]' 'annotations: {port: 80}=metadata.annotations[port]' \
		'labels: [a]=metadata.labels' 'label: {a: b}=metadata.label"'; do
		cat >$overlay/all.yaml <<-END
			apiVersion: v1
			kind: List
			items:
			- {apiVersion: v1, kind: Namespace, metadata: {name: valid}}
			- {apiVersion: v1, kind: Namespace, metadata: {name: invalid, ${mistake%=*}}}
			- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: invalid}}
		END
		refused "${mistake#*=}" make -o generate deploy RENDER="cat $overlay/all.yaml"
		test "$(label $enforce)" = restricted
		refused NotFound kubectl get namespace valid
	done

	# kustomize would quote the value of a patch.
	overlay 'labels: {monitored: unquoted}'
	kubectl kustomize $overlay | sed s/unquoted/true/ >$overlay/all.yaml
	refused 'metadata.labels[monitored]' make -o generate deploy RENDER="cat $overlay/all.yaml"
	undeploy RENDER="cat $overlay/all.yaml"
	gone
}

exported() {
	theirs 'team: theirs'
	overlay 'annotations: {wherry.dev/created-by: backup}'
	run deploy
	undeploy
	stays 'it does not have the annotation'
}

# The annotation hands over what an earlier release has applied, but not what a person has set.
annotated() {
	overlay 'labels: {team: ours}'
	run build-installer
	kubectl apply --server-side --force-conflicts -f dist/install.yaml
	kubectl label --overwrite namespace "$namespace" team=theirs
	overlay "labels: {team: ours, $enforce: baseline}"
	run deploy
	test "$(label $enforce)" = restricted
	said "kubectl annotate namespace $namespace wherry.dev/created-by=backup"

	kubectl annotate namespace "$namespace" wherry.dev/created-by=backup
	run deploy
	test "$(label $enforce) $(label team)" = 'baseline theirs'
	silent 'kubectl annotate'
	undeploy
	gone

	# A namespace that make deploy has annotated itself keeps what a neighbour applies.
	run deploy
	theirs 'team: theirs' --server-side --force-conflicts
	run deploy
	test "$(label $enforce) $(label team)" = 'baseline theirs'
	undeploy
}

# Writes a copy of the Makefile that deploys and undeploys with another kubectl.
with_kubectl() { sed "s|backup kubectl|backup $1|" Makefile >"$work/Makefile"; }

# A script that begins with this leaves the calls for other objects than namespaces to the real kubectl.
only_for_namespaces='case $* in *--force-conflicts* | *--all-namespaces* | "get --ignore-not-found"* | "delete --ignore-not-found"*)
	exec kubectl "$@" ;; esac;'

# The deployer's role has resourceNames, and a notice comes before each output of kubectl.
named() {
	kubectl create clusterrole named --verb=get,create,patch --resource=namespaces --resource-name="$namespace"
	kubectl create clusterrolebinding named --clusterrole=named --user=named
	retry kubectl --as=named get namespace "$namespace" --ignore-not-found
	echo "$only_for_namespaces"' echo Logged in. >&2; exec kubectl --as=named "$@"' >"$work/kubectl"
	with_kubectl "sh $work/kubectl"

	overlay 'labels: {tier: one, mesh: "on"}'
	run deploy -f "$work/Makefile"
	overlay 'labels: {tier: two}'
	run deploy -f "$work/Makefile"
	test "$(label $enforce) $(label tier) $(label mesh)" = 'restricted two none'
	undeploy
	gone
}

# Each kubectl gets the user's standard input, which a credential plugin may need.
terminal() {
	echo 'read -r answer && test "$answer" = password && exec kubectl "$@"' >"$work/kubectl"
	with_kubectl "sh $work/kubectl"
	overlay
	yes password | run deploy -f "$work/Makefile"
	yes password | undeploy -f "$work/Makefile"
	gone
}

variable() {
	echo 'test "$SETTING" = "$HOME/file" && exec kubectl "$@"' >"$work/kubectl"
	with_kubectl "KUBECONFIG='$KUBECONFIG' SETTING=~/file sh $work/kubectl"
	overlay
	run deploy -f "$work/Makefile"
	undeploy -f "$work/Makefile"
	gone
}

# kubectl does not see the project's files.
remote() {
	echo 'echo Logged in. >&2; cd / && exec kubectl "$@"' >"$work/kubectl"
	with_kubectl "sh $work/kubectl"
	overlay
	run deploy -f "$work/Makefile"
	test "$(label $enforce)" = restricted
	undeploy -f "$work/Makefile"
	gone
}

# The server's URL has a path.
prefixed() {
	kubectl proxy --port=0 --api-prefix=/clusters/one/ >"$work/proxy" &
	proxy=$!
	trap 'kill $proxy' EXIT
	retry grep -q 127.0.0.1 "$work/proxy"
	cp "$KUBECONFIG" "$work/kubeconfig"
	kubectl --kubeconfig "$work/kubeconfig" config set-cluster proxy --server "http://$(sed 's/.* //' "$work/proxy")/clusters/one"
	kubectl --kubeconfig "$work/kubeconfig" config set-context --current --cluster proxy
	with_kubectl "kubectl --kubeconfig $work/kubeconfig"

	overlay
	run deploy -f "$work/Makefile"
	undeploy -f "$work/Makefile"
	gone
}

# Go has no modules, and cannot download them. Only a vendored project can then be undeployed.
offline() {
	overlay
	run deploy
	refused GOPROXY=off make undeploy CONFIG=$overlay GOPROXY=off GOMODCACHE="$work/modules"
	kubectl -n "$namespace" get deployment/backup-controller-manager crd/backups.storage.acme.io

	go mod vendor
	trap 'rm -rf vendor' EXIT
	undeploy GOPROXY=off GOMODCACHE="$work/modules" GOOS=plan9 # as if set for a cross-compilation
	gone
}

# make deploy prints what it has changed in an existing namespace, and nothing else.
printed() {
	changes() { grep -E '^  (added|changed|removed) ' "$work/said" || true; }
	overlay 'labels: {tier: one, mesh: "on", team: ours, same: a}, annotations: {note: old, gone: a}'
	run deploy
	test -z "$(changes)"
	kubectl label --overwrite namespace "$namespace" team=theirs
	overlay 'labels: {tier: two, empty: "", team: ours, same: a}, annotations: {note: "two\nlines", new: a}'

	# This kubectl notes its commands, and fails to patch until the file allowed exists.
	echo "$only_for_namespaces echo \$1 >>'$work/commands'; test \$1 != patch -o -e '$work/allowed' && exec kubectl \"\$@\"" >"$work/kubectl"
	with_kubectl "sh $work/kubectl"
	if make -o generate deploy -f "$work/Makefile" CONFIG=$overlay >"$work/said" 2>&1; then exit 1; fi
	said 'kubectl patch: exit status 1'
	test -z "$(changes)"

	touch "$work/allowed"
	rm "$work/commands"
	run deploy -f "$work/Makefile"
	changes >"$work/changes"
	diff - "$work/changes" <<-'END'
		  added label empty: (none) -> ""
		  removed label mesh: "on" -> (none)
		  changed label tier: "one" -> "two"
		  removed annotation gone: "a" -> (none)
		  added annotation new: (none) -> "a"
		  changed annotation note: "old" -> "two\nlines"
	END
	test "$(xargs <"$work/commands")" = 'get patch'

	run deploy
	test -z "$(changes)"
	undeploy
}

for namespace in $cases; do "$namespace"; done

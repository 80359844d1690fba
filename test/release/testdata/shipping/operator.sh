# The arguments and functions of the scripts in this folder. They run in a project, each with a cluster and a folder of its own.
namespace=$1 port=$2 tool=$3 work=$4 manager=bin/manager
export KUBECACHEDIR="$work/cache"

pod() { kubectl -n "$namespace" get deployment backup-controller-manager -o "jsonpath={.spec.template.spec.$1}"; }
restores() { kubectl get crd restores.storage.acme.io -o "jsonpath={$1}"; }

# Runs the operator as its Deployment would, with more flags, until stop_operator or the end of the script.
start_operator() {
	kubectl -n "$namespace" wait --for=condition=Available deployment/backup-controller-manager --timeout=2m
	cp "$KUBECONFIG" "$work/kubeconfig"
	token=$(kubectl -n "$namespace" create token "$(pod serviceAccountName)")
	kubectl --kubeconfig "$work/kubeconfig" config set-credentials pod --token "$token"
	kubectl --kubeconfig "$work/kubeconfig" config set-context --current --user pod
	POD_NAMESPACE=$namespace "$manager" $(pod 'containers[0].args[*]') --kubeconfig "$work/kubeconfig" --shutdown-delay=0 \
		--webhook-host=127.0.0.1 --webhook-port="$port" --metrics-bind-address=0 --health-probe-bind-address=0 "$@" &
	operator=$!
	trap stop_operator EXIT # the operator must end before its server
}

stop_operator() {
	trap - EXIT
	kill $operator || true
	wait $operator || true
}

retry() {
	tries=0
	until "$@"; do
		test $((tries += 1)) -lt 60
		sleep 1
	done
}

# Runs a command that must fail with a text in its output.
refused() {
	text=$1
	shift
	if "$@" >"$work/output" 2>&1; then exit 1; fi
	grep -F -e "$text" "$work/output" || { cat "$work/output"; exit 1; }
}

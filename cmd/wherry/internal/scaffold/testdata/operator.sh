# Functions for the scripts in this folder, which set namespace and port.

pod() { kubectl -n "$namespace" get deployment backup-controller-manager -o "jsonpath={.spec.template.spec.$1}"; }

# Runs the operator as its Deployment would, with more flags, until the script ends.
start_operator() {
	kubectl -n "$namespace" wait --for=condition=Available deployment/backup-controller-manager --timeout=2m
	cp "$KUBECONFIG" bin/kubeconfig
	kubectl --kubeconfig bin/kubeconfig config set-credentials pod --token "$(kubectl -n "$namespace" create token "$(pod serviceAccountName)")"
	kubectl --kubeconfig bin/kubeconfig config set-context --current --user pod
	POD_NAMESPACE=$namespace bin/manager $(pod 'containers[0].args[*]') --kubeconfig bin/kubeconfig \
		--webhook-host=127.0.0.1 --webhook-port="$port" --metrics-bind-address=0 --health-probe-bind-address=0 "$@" &
	trap "kill $! || true; wait $! || true" EXIT # the operator must end before its server
}

retry() {
	tries=0
	until "$@"; do
		test $((tries += 1)) -lt 60
		sleep 1
	done
}

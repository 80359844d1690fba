# Installs the project in the current folder, runs its operator as the Deployment would, and tries the samples.
set -eux
namespace=$1 port=$2 install=$3 remove=$4

$install
kubectl -n "$namespace" wait --for=condition=Available deployment/backup-controller-manager --timeout=2m
pod() { kubectl -n "$namespace" get deployment backup-controller-manager -o "jsonpath={.spec.template.spec.$1}"; }
cp "$KUBECONFIG" bin/kubeconfig
kubectl --kubeconfig bin/kubeconfig config set-credentials pod --token "$(kubectl -n "$namespace" create token "$(pod serviceAccountName)")"
kubectl --kubeconfig bin/kubeconfig config set-context --current --user pod
POD_NAMESPACE=$namespace bin/manager $(pod 'containers[0].args[*]') --kubeconfig bin/kubeconfig \
	--webhook-host=127.0.0.1 --webhook-port="$port" --metrics-bind-address=0 --health-probe-bind-address=0 &
trap "kill $! || true; wait $! || true" EXIT # the operator must end before its server

tries=0
until kubectl apply -k config/samples; do # refused until the webhooks answer
	test $((tries += 1)) -lt 60
	sleep 1
done
kubectl wait --for=condition=Ready --timeout=2m backup/backup-sample restore/restore-sample restore/restore-sample-v1

$install # an upgrade keeps the CA
description() { kubectl get "restores.$1.storage.acme.io" restore-sample -o 'jsonpath={.spec.description}'; }
test "$(description v1alpha1)" = "A sample"
test "$(description v1)" = "A sample in v1"
kubectl label backup backup-sample admitted=yes

# The chart's ServiceMonitor looks for these labels.
test -n "$(kubectl -n "$namespace" get services -l app.kubernetes.io/name=backup,control-plane=controller-manager -o name)"

if [ "$remove" = "make undeploy" ]; then # the operator outlives the objects with finalizers
	kubectl patch backup backup-sample --type=merge -p '{"metadata":{"finalizers":["acme.io/test"]}}'
	$remove &
	kubectl wait '--for=jsonpath={.metadata.deletionTimestamp}' --timeout=2m backup/backup-sample
	test "$(kubectl get namespace "$namespace" -o 'jsonpath={.status.phase}')" = Active
	kubectl patch backup backup-sample --type=merge -p '{"metadata":{"finalizers":null}}'
	wait $!
fi
$remove
test -z "$(kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -o name)"

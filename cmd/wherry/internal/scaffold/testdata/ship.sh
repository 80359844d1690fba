# Installs the project in the current folder, runs its operator as the Deployment would, and tries the samples.
set -eux
namespace=$1 port=$2 install=$3 remove=$4

$install
. "$(dirname "$0")/operator.sh"
start_operator
retry kubectl apply -k config/samples # refused until the webhooks answer
kubectl wait --for=condition=Ready --timeout=2m backup/backup-sample restore/restore-sample restore/restore-sample-v1
test "$(kubectl get backup backup-sample -o 'jsonpath={.spec.alert}')" = '{{ range .Alerts }}{{ .Name }}{{ end }}'

$install # an upgrade keeps the CA

# A release that lacks a stored version changes nothing.
stored() { kubectl patch crd restores.storage.acme.io --subresource=status --type=merge -p "{\"status\":{\"storedVersions\":[$1]}}"; }
kubectl patch crd restores.storage.acme.io --type=json -p '[{"op":"add","path":"/spec/versions/-",
	"value":{"name":"v0","served":false,"storage":false,"schema":{"openAPIV3Schema":{"type":"object"}}}}]'
stored '"v0","v1alpha1"'
case $install in
make*) if make deploy IMG=too:early; then exit 1; fi ;;
*) $install --set manager.image.repository=too --set manager.image.tag=early 2>&1 | grep "wherry migrate-storage restores.storage.acme.io" ;;
esac
test -z "$(kubectl -n "$namespace" get deployments -o yaml | grep too:early)"
stored '"v1alpha1"'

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

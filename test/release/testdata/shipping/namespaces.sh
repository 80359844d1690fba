# Installs both releases for the namespaces 123 and no, tries the samples inside and outside of them, and goes back.
set -eux
. "$(dirname "$0")/operator.sh"
. "$(dirname "$0")/injector.sh"

install_cert_manager
kubectl create namespace 123
kubectl create namespace no
for release in 1 2; do
	helm upgrade --install any bin/$release/cert-manager -n other --create-namespace --set 'watchNamespaces={123,no}'
done
test -z "$(kubectl get clusterroles,clusterrolebindings -o name | grep /backup-)"
issue_certificate

# While the operator is down, only the watched namespaces depend on its webhooks.
sample=config/samples/storage_v1alpha1_backup.yaml
kubectl -n default apply -f $sample
kubectl -n no apply -f $sample 2>&1 | grep 'failed calling webhook'

start_operator --webhook-cert-path="$work"
for watched in 123 no; do
	retry kubectl -n $watched apply -k config/samples
	kubectl -n $watched wait --for=condition=Ready --timeout=2m backup/backup-sample restore/restore-sample restore/restore-sample-v1
done
test -z "$(kubectl -n default get backup backup-sample -o 'jsonpath={.status.conditions}')"
test "$(kubectl --kubeconfig "$work/kubeconfig" -n default auth can-i get secrets)" = no

helm rollback any 1 -n other
test "$(restores '.spec.versions[*].name') $(pod 'containers[0].image')" = 'v1alpha1 backup:1'
stop_operator
retry kubectl -n no get restores.v1alpha1.storage.acme.io restore-sample-v1 # needs no webhook

helm uninstall any -n other
test -z "$(kubectl get roles,rolebindings --all-namespaces -o name | grep /backup-)"
kubectl -n no get backup backup-sample # the CRDs and their objects stay

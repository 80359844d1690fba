# Installs both releases for the namespaces 123 and no, tries the samples inside and outside of them, and goes back.
set -eux
. "$(dirname "$0")/operator.sh"

# The cluster has no cert-manager. It gets the two kinds, and this script does their work.
for kind in Certificate Issuer; do
	plural=$(echo "$kind" | tr CI ci)s
	kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $plural.cert-manager.io}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: $kind, plural: $plural}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END
	retry kubectl get "$plural"
done
issue_certificate() {
	host=$(kubectl -n "$namespace" get certificate backup-serving-cert -o 'jsonpath={.spec.dnsNames[0]}')
	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext "subjectAltName=DNS:$host" -keyout "$work/tls.key" -out "$work/tls.crt"
	secret=$(kubectl -n "$namespace" get certificate backup-serving-cert -o 'jsonpath={.spec.secretName}')
	test "$secret" = backup-webhook-server-cert # another operator may share the namespace
	kubectl -n "$namespace" create secret tls "$secret" --key "$work/tls.key" --cert "$work/tls.crt" # the pod waits for it
	ca=$(openssl base64 -A <"$work/tls.crt")
	inject mutatingwebhookconfiguration/backup-defaulting /webhooks/0 /webhooks/1
	inject validatingwebhookconfiguration/backup-validation /webhooks/0 /webhooks/1
	inject crd/restores.storage.acme.io /spec/conversion/webhook
}
inject() {
	object=$1
	shift
	test "$(kubectl get "$object" -o 'jsonpath={.metadata.annotations.cert-manager\.io/inject-ca-from}')" = "$namespace/backup-serving-cert"
	for hook; do
		kubectl patch "$object" --type=json -p "[{op: add, path: $hook/clientConfig/caBundle, value: $ca}]"
	done
}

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

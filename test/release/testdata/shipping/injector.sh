# The clusters have no cert-manager. These functions do its work.

install_cert_manager() {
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
}

# Leaves the certificate in the folder $work too.
issue_certificate() {
	host=$(kubectl -n "$namespace" get certificate backup-serving-cert -o 'jsonpath={.spec.dnsNames[0]}')
	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext "subjectAltName=DNS:$host" -keyout "$work/tls.key" -out "$work/tls.crt"
	secret=$(kubectl -n "$namespace" get certificate backup-serving-cert -o 'jsonpath={.spec.secretName}')
	test "$secret" = backup-webhook-server-cert # another operator may share the namespace
	kubectl -n "$namespace" create secret tls "$secret" --key "$work/tls.key" --cert "$work/tls.crt" # the pod waits for it
	inject admissionregistration.k8s.io/v1 MutatingWebhookConfiguration backup-defaulting
	inject admissionregistration.k8s.io/v1 ValidatingWebhookConfiguration backup-validation
	inject apiextensions.k8s.io/v1 CustomResourceDefinition restores.storage.acme.io
}

# Like the injector of cert-manager 1.21, this adds the CA to those of an object with a forced server-side apply. That makes it a
# manager of each webhook.
inject() {
	test "$(kubectl get "$2/$3" -o 'jsonpath={.metadata.annotations.cert-manager\.io/inject-ca-from}')" = "$namespace/backup-serving-cert"
	config="clientConfig: {caBundle: $(trusted "$2/$3" | cat - "$work/tls.crt" | openssl base64 -A)}"
	if [ "$2" = CustomResourceDefinition ]; then
		fields="spec: {conversion: {webhook: {$config}}}"
	else
		fields="webhooks: [$(kubectl get "$2/$3" -o "go-template={{range .webhooks}}{name: {{.name}}, $config}, {{end}}")]"
	fi
	printf '%s\n' "apiVersion: $1" "kind: $2" "metadata: {name: $3}" "$fields" |
		kubectl apply --server-side --force-conflicts --field-manager=injector -f -
}

# Prints the CAs of a CRD, or of the first webhook in a configuration.
trusted() {
	kubectl get "$1" -o 'jsonpath={.webhooks[0].clientConfig.caBundle}{.spec.conversion.webhook.clientConfig.caBundle}' | openssl base64 -d -A
}

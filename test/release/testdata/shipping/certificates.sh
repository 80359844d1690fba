# Switches a running operator to cert-manager, deploys a promoted version, and goes back in both. It changes its project.
set -eux
. "$(dirname "$0")/operator.sh"
. "$(dirname "$0")/injector.sh"

objects='mutatingwebhookconfiguration/backup-defaulting validatingwebhookconfiguration/backup-validation crd/restores.storage.acme.io'

deploy() { make -o generate deploy RENDER="cat $1"; }

# A write in each version needs the admission webhooks and the conversion.
writes=0
write() {
	for version in v1alpha1 v1; do
		kubectl annotate --overwrite "restores.$version.storage.acme.io" restore-sample writes=$((writes += 1)) || return
	done
}

replace_operator() {
	stop_operator
	start_operator "$@"
	retry write # refused until the webhooks answer
}

may_patch() {
	for object in $objects; do
		test "$(kubectl --kubeconfig "$work/kubeconfig" auth can-i -A patch "$object")" = "$1" || return
	done
}

install_cert_manager
deploy bin/2/install.yaml
start_operator
retry kubectl apply -f config/samples/storage_v1alpha1_restore.yaml
may_patch yes

# The old operator still runs during the switch. It must stay trusted, and lose the right to remove the new CA.
deploy bin/2/cert-manager.yaml
retry may_patch no
issue_certificate
write
replace_operator --webhook-cert-path="$work"

wherry promote Restore v1
go build -o bin/promoted ./cmd
make -o generate build-installer CONFIG=config/cert-manager IMG=backup:3
mv dist/install.yaml bin/promoted.yaml

# The injector co-owns each webhook, so a release that renames one is rejected. It must change nothing.
generations() { kubectl -n "$namespace" get $objects deployment/backup-controller-manager -o 'jsonpath={.items[*].metadata.generation}'; }
before=$(generations)
sed s/restore-v1alpha1.kb.io/restore-v1.kb.io/ bin/promoted.yaml >bin/renamed.yaml
refused 'sideEffects: Required value' deploy bin/renamed.yaml
test "$(generations)" = "$before"
write

# The webhooks get other paths, so writes fail until the operator is replaced.
deploy bin/promoted.yaml
manager=bin/promoted
replace_operator --webhook-cert-path="$work"
test "$(restores '.status.storedVersions[*]') $(pod 'containers[0].image')" = 'v1alpha1 v1 backup:3'
may_patch no

deploy bin/2/cert-manager.yaml
manager=bin/manager
replace_operator --webhook-cert-path="$work"

# Without its former Secret, the operator keeps the CA that the old pod needs.
kubectl -n "$namespace" delete secret backup-webhook-cert
deploy bin/2/install.yaml
write
replace_operator
for object in $objects; do
	trusted "$object" >"$work/trusted"
	openssl verify -CAfile "$work/trusted" "$work/tls.crt"
done

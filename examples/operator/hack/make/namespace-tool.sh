#!/bin/sh
# Runs Wherry's command for the Namespaces in a file of manifests:
#
#   omit FILE                       prints the manifests without their Namespaces
#   apply FILE PROJECT KUBECTL...   creates or updates the namespaces
#   delete FILE PROJECT KUBECTL...  deletes those that it has created, if nobody else uses them
#
# If Go cannot build the command, as in a vendored project that is offline, make undeploy still
# removes the operator, and leaves the namespaces.
set -eu
action=$1
file=$2
tool=github.com/wherry-dev/wherry/test/operatortest/namespaces

# apply has no fallback. For the other actions, an empty input shows whether the command builds.
if [ "$action" = apply ] || go run -mod=readonly "$tool" omit /dev/null; then
	exec go run -mod=readonly "$tool" "$@"
fi

if [ "$action" = delete ]; then
	echo 'The namespace was not deleted, because Go cannot build the command that checks who else uses it.'
	echo '  To have it checked, correct the error above, and run make undeploy again.'
	exit 0
fi

# kustomize can omit the Namespaces too. It does not contact the cluster.
echo 'Continuing without Go.' >&2
dir=$(mktemp -d bin/omit.XXXXXX)
trap 'rm -rf "$dir"' EXIT
cp "$file" "$dir/all.yaml"
cat >"$dir/kustomization.yaml" <<'END'
resources: [all.yaml]
patches:
- target: {group: ^$, kind: Namespace}
  patch: '{kind: any, metadata: {name: any}, $patch: delete}'
END
kubectl kustomize "$dir"

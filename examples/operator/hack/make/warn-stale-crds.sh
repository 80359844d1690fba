#!/bin/sh
# Warns of each generated CRD whose Go type is gone. It deletes nothing.
set -eu
new_dir=$1 # the CRDs that controller-gen has just written
crd_dir=$2 # the CRDs that the project installs

for crd in "$crd_dir"/*.yaml; do
	# A CRD without this annotation was written by hand.
	if ! grep -qs controller-gen.kubebuilder.io/version "$crd"; then
		continue
	fi

	if [ ! -f "$new_dir/${crd##*/}" ]; then
		cat >&2 <<END
warning: $crd has no Go type, but is still installed.
  To remove the kind, delete this file and its entries in config and PROJECT: see docs/projects.md#remove in Wherry.
  Deleting a CRD from a cluster deletes its objects.
  To keep the CRD, move the file into config/crd, and correct its path in config/crd/kustomization.yaml.
END
	fi
done

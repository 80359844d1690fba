// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"context"
	"slices"
)

// Uninstall deletes the CRDs in dir with all their objects, except for the CRDs of other tools.
//
// The manifests of options describe the operator. Uninstall changes nothing if Undeploy would refuse
// them because of another installation or tool, or because they are not the deployed ones.
func Uninstall(ctx context.Context, dir string, options Options) error {
	all, err := readDirectory(dir)
	if err != nil {
		return nothingChanged(err)
	}
	definitions := all.ofKind(crdKind)
	if len(definitions) == 0 {
		return nil
	}

	in, err := open(options)
	if err != nil {
		return nothingChanged(err)
	}
	// The checks must see the CRDs that are deleted, which an overlay may have left out.
	in.manifests = slices.Concat(definitions, in.manifests.without(func(m manifest) bool { return kindOf(m.object) == crdKind }))
	if _, err := in.prepareDelete(ctx); err != nil {
		return nothingChanged(err)
	}

	return in.kubectl.send(ctx, in.manifests.ofKind(crdKind), "delete", "--ignore-not-found", "--timeout=5m")
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"path"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// A changeSet holds the scaffold changes that are still to be merged into a project. The changes
// are the differences between base and fresh, which are editable copies of the old and the new
// scaffold. To leave a change out of the merge, make the two copies agree on it.
type changeSet struct {
	base, fresh scaffold.Base
}

// takeOut removes a new file from the set, so that the caller can add it to the project directly.
// It also removes the file from the resources of the new scaffold's kustomization, because merging
// that line would conflict with the entries that wherry add has appended. isResource reports
// whether the file was listed there, in which case the caller must list it in the project's
// kustomization.
func (c *changeSet) takeOut(name string) (isResource bool, err error) {
	delete(c.fresh, name)

	kustomization := path.Join(path.Dir(name), project.KustomizationNames[0])
	if c.base[kustomization] == nil || c.fresh[kustomization] == nil {
		return false, nil
	}

	file, err := yamlsource.Parse(kustomization, c.fresh[kustomization])
	if err != nil {
		return false, err
	}
	k := yamlsource.Kustomization{File: file}
	isResource = k.Has(path.Base(name))
	err = k.Remove(path.Base(name))
	c.fresh[kustomization] = file.Bytes()
	return isResource, err
}

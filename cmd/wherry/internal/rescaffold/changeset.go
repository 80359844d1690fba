// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"path"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// A changeSet holds the pending changes of a three-way merge, as working copies of the old and the
// new scaffold. To remove a change from the set, make the two copies agree.
type changeSet struct {
	base, fresh scaffold.Base
}

// takeOut removes a file from the set, so that the caller can add it outside the merge. It also
// removes the file from its kustomization's resources, where it would conflict with the entries
// that wherry add has appended. isResource reports whether the file was listed there.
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"path"
	"slices"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// collisions are additions to the scaffold that a user may have made too. git sees no conflict if the two are in different places.
var collisions = []struct{ file, text, advice string }{
	{
		"config/manager/manager.yaml", "kind: PodDisruptionBudget",
		"config/manager/manager.yaml has a PodDisruptionBudget now. If you have your own, delete one: a pod with two cannot be evicted.",
	},
	{
		"Makefile", "\nimage:",
		"The Makefile has a target image now, which builds on BASE_IMAGE and ignores the Dockerfile. If you have your own, rename one.",
	},
}

// adviseOnCollisions names the collisions that this merge brings.
func (m *Merge) adviseOnCollisions() {
	for _, c := range collisions {
		isNew := !bytes.Contains(m.base[c.file], []byte(c.text)) && bytes.Contains(m.fresh[c.file], []byte(c.text))
		if isNew && m.project.Files.Has(c.file) {
			m.advice = append(m.advice, c.advice)
		}
	}
}

// adviseOnNamespaces tells the user of an overlay for some namespaces about new ClusterRoles, which that overlay may not know.
func (m *Merge) adviseOnNamespaces() {
	_, hasOverlay := m.project.Kustomization(project.NamespacesConfig)
	if hasOverlay && slices.ContainsFunc(m.added, func(name string) bool { return path.Dir(name) == rbacConfig }) {
		m.advice = append(m.advice,
			"Run wherry add namespaces again with your namespaces, so that config/namespaces leaves out the new ClusterRoles.")
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// adviseOnNamespaces suggests rerunning wherry add namespaces if the merge adds RBAC files, because
// the existing overlay may not account for their ClusterRoles.
func (m *Merge) adviseOnNamespaces() {
	_, hasOverlay := m.project.Kustomization(project.NamespacesConfig)
	if hasOverlay && slices.ContainsFunc(m.added, func(name string) bool { return path.Dir(name) == "config/rbac" }) {
		m.advice = append(m.advice,
			"Run wherry add namespaces again with your namespaces, so that config/namespaces leaves out the new ClusterRoles.")
	}
}

// patchByIndex matches a JSON patch path that addresses an item of a scaffolded list by its index.
var patchByIndex = regexp.MustCompile(`/(rules|args|env|ports|volumes|volumeMounts|webhooks)/\d`)

// adviseOnIndexes lists the user's patches that address a list item by index. After the merge,
// these may still render but modify the wrong item.
func (m *Merge) adviseOnIndexes() {
	changesManifests := func(name string) bool { return name == mainFile || strings.HasPrefix(name, "config/") }
	if !slices.ContainsFunc(m.project.Files.Written(), changesManifests) {
		return
	}

	// Ignore read errors, because an unreadable manifest also fails to render.
	names, _ := m.project.Files.Walk("config", func(string) bool { return false })
	names = slices.DeleteFunc(names, func(name string) bool {
		text, _ := m.project.Files.Read(name)
		return !patchByIndex.Match(text)
	})
	m.advice = append(m.advice,
		change.Listing("These files patch a list item by index. The merge may have moved the item, so check the manifests:", names))
}

// replacedNames returns the names that the user has changed throughout the project, such as its
// namespace or module path. These names occur in the old scaffold, but no longer in the project's
// copies of its files. It must be called before the files are merged, because the merge can bring
// the names back.
func (m *Merge) replacedNames() []string {
	config, err := project.ParseConfig(m.base[project.ConfigFile])
	if err != nil { // freshLike has already reported this error
		return nil
	}

	var baseText, projectText []byte
	for name, text := range m.base {
		if name != project.ConfigFile {
			own, _ := m.project.Files.Read(name) // a deleted file has no names
			baseText, projectText = append(baseText, text...), append(projectText, own...)
		}
	}

	// Match import paths within the module, and object names that begin with the project's name.
	namePattern := regexp.MustCompile(regexp.QuoteMeta(config.Module()+"/") + `[\w/]+|` + regexp.QuoteMeta(config.Name()) + `(-\w+)+`)
	names := slices.Compact(slices.Sorted(slices.Values(namePattern.FindAllString(string(baseText), -1))))
	return slices.DeleteFunc(names, func(name string) bool { return bytes.Contains(projectText, []byte(name)) })
}

// adviseOnNames lists the files in which the merge has brought back one of the names from
// replacedNames. This can happen because the new scaffold is rendered with the project's original
// names.
func (m *Merge) adviseOnNames(replaced []string) {
	var places []string
	for _, file := range m.project.Files.Written() {
		text, _ := m.project.Files.Read(file) // a written file is in memory, so this cannot fail
		for _, name := range replaced {
			if bytes.Contains(text, []byte(name)) {
				places = append(places, file+": "+name)
			}
		}
	}
	m.advice = append(m.advice, change.Listing("The merge added lines that use names you have changed elsewhere. "+
		"Change them here too:", places))
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// adviseOnNestedModules lists the nested Go modules that contain kubebuilder markers. Up to release
// 0.8.0, make generate read these markers, but after this merge it skips them, even though the
// operator may need their RBAC rules.
func (m *Merge) adviseOnNestedModules() {
	if bytes.Contains(m.base["Makefile"], []byte("NESTED_MODULES")) {
		return // the project already has the new behaviour
	}

	// List the project's files, skipping hidden directories, api, vendor and any copy of Wherry.
	// Read errors do not matter, because controller-gen could not read those files either.
	files := m.project.Files
	names, _ := files.Walk(".", func(dir string) bool {
		mod, _ := files.Read(dir + "/go.mod") // most directories have no go.mod
		isHidden := strings.HasPrefix(path.Base(dir), ".")
		return isHidden || slices.Contains([]string{"api", "vendor"}, dir) || modfile.ModulePath(mod) == origin.Root
	})

	var modules []string
	for _, name := range names {
		if path.Ext(name) != ".go" {
			continue
		}

		// The nearest go.mod above the file identifies its module.
		module := path.Dir(name)
		for module != "." && !files.Has(module+"/go.mod") {
			module = path.Dir(module)
		}
		if text, _ := files.Read(name); module != "." && bytes.Contains(text, []byte("+kubebuilder:")) {
			modules = append(modules, module)
		}
	}

	m.advice = append(m.advice, change.Listing("make generate no longer reads the markers in these modules. "+
		"If the operator needs them, add each module to NESTED_MODULES in the Makefile, and run make generate:", modules))
}

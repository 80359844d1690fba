// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const (
	// BaseFile is where a project keeps its Record. Projects depend on its name, and each released format must keep opening.
	BaseFile = "hack/scaffold.txtar"
	// FirstCommit is the message of the commit that New makes. In projects of earlier releases, that commit is the only Base.
	FirstCommit = "Write an operator with wherry new"
)

// A Base has the files of a scaffold that later releases may fix, by their names, as New has written them. Its file PROJECT has the
// names that New was given.
type Base map[string][]byte

// InBase reports whether a file of a new project belongs into its Base. The others are generated, or are the user's from the start.
// Among those are release.yml and .golangci.yml: an upgrade must not make a project publish
// anything, or fail on new lint rules.
func InBase(name string) bool {
	if !strings.HasPrefix(name, "config/") {
		return path.Dir(name) == "hack/make" || slices.Contains([]string{
			project.ConfigFile, "Makefile", "Dockerfile", ".dockerignore", ".gitignore", ".github/workflows/test.yml",
			"cmd/main.go", "test/e2e/e2e_test.go",
		}, name)
	}
	isGenerated := slices.ContainsFunc(project.Generated, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // fails only for a bad pattern
		return matches
	})
	return !isGenerated && path.Dir(name) != project.Samples
}

// BaseOf returns the Base of a project that exists only as a draft.
func BaseOf(files *draft.Draft) Base {
	base := Base{}
	for _, name := range files.Written() {
		if InBase(name) {
			base[name], _ = files.Read(name) // it is in memory
		}
	}
	return base
}

// Names returns the names of the files, sorted.
func (b Base) Names() []string { return slices.Sorted(maps.Keys(b)) }

// Record writes the Base into a new project.
func (b Base) Record(files *draft.Draft) { Record{Base: b}.Write(files) }

// Like returns what writes a project with the names and the first kind of an existing one.
func Like(config *project.Config) New {
	n := New{Module: config.Module(), Name: config.Name()}
	if own := config.Own(); len(own) > 0 {
		r := own[0]
		n.Group, n.Version, n.Kind, n.Plural = r.QualifiedGroup(), r.Version, r.Kind, r.Plural
		n.ClusterScoped, n.Webhooks = !r.API.Namespaced, r.HasDefaultingWebhook() || r.HasValidationWebhook()
	}
	return n
}

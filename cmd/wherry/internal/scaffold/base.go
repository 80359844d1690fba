// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const (
	// BaseFile is where a project keeps its Base. Projects depend on its name and its format.
	BaseFile = "hack/scaffold.txtar"
	// FirstCommit is the message of the commit that New makes. In projects of earlier releases, that commit is the only Base.
	FirstCommit = "Write an operator with wherry new"

	baseComment = "These files are the scaffold without your edits. wherry upgrade --scaffold needs them as the base of its merge.\n" +
		"Commit this file, and do not edit it.\n"
)

// A Base has the files of a scaffold that later releases may fix, by their names, as New has written them. Its file PROJECT has the
// names that New was given.
type Base map[string][]byte

// InBase reports whether a file of a new project belongs into its Base. The others are generated, or are the user's from the start.
func InBase(name string) bool {
	if !strings.HasPrefix(name, "config/") {
		return slices.Contains([]string{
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

// ReadBase returns the Base that a project has recorded. If it has none, the error is fs.ErrNotExist.
func ReadBase(files *draft.Draft) (Base, error) {
	text, err := files.Read(BaseFile)
	if err != nil {
		return nil, err
	}
	base := Base{}
	for _, file := range txtar.Parse(text).Files {
		base[file.Name] = file.Data
	}
	switch {
	case base[project.ConfigFile] == nil:
		err = errors.New("it lacks the file PROJECT")
	case strings.Contains(string(text), "\n<<<<<<< "):
		err = errors.New("it has conflict markers")
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; restore it from version control", BaseFile, err)
	}
	return base, nil
}

// Names returns the names of the files, sorted.
func (b Base) Names() []string { return slices.Sorted(maps.Keys(b)) }

// Record writes the Base into a project.
func (b Base) Record(files *draft.Draft) {
	archive := txtar.Archive{Comment: []byte(baseComment)}
	for _, name := range b.Names() {
		archive.Files = append(archive.Files, txtar.File{Name: name, Data: b[name]})
	}
	files.Write(BaseFile, txtar.Format(&archive))
}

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

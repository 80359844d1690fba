// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// KustomizationNames are the file names that kustomize accepts for a kustomization.
var KustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}

// AllFiles returns the files of the project. It skips nested modules outside api, directories whose
// names begin with a dot or an underscore, and those that hold build output or dependencies.
func (p *Project) AllFiles() ([]string, error) {
	return p.Files.Walk(".", func(folder string) bool {
		isOtherModule := p.Files.Has(folder+"/go.mod") && !strings.HasPrefix(folder+"/", "api/")
		return p.isToolOutput(folder) || ignoredByGo(folder) || isOtherModule
	})
}

// isToolOutput reports whether folder holds build output or dependencies.
func (p *Project) isToolOutput(folder string) bool {
	switch path.Base(folder) {
	case "node_modules":
		return true
	case "bin", "vendor":
		parent := path.Dir(folder)
		return parent == "." || p.Files.Has(parent+"/go.mod")
	default:
		return folder == "dist"
	}
}

// ignoredByGo reports whether the base name begins with a dot or an underscore.
func ignoredByGo(name string) bool { return strings.ContainsAny(path.Base(name)[:1], "._") }

// GoFiles parses the Go files of the project, except for generated files and testdata.
func (p *Project) GoFiles() ([]*gosource.File, error) {
	names, err := p.AllFiles()
	if err != nil {
		return nil, err
	}
	return p.parseGo(slices.DeleteFunc(names, func(name string) bool { return strings.Contains("/"+name, "/testdata/") }))
}

// GoFolder parses the non-generated Go files in dir. A missing directory counts as empty.
func (p *Project) GoFolder(dir string) ([]*gosource.File, error) {
	names, err := p.Files.List(dir)
	if err != nil {
		return nil, err
	}
	return p.parseGo(names)
}

func (p *Project) parseGo(names []string) (files []*gosource.File, err error) {
	for _, name := range names {
		if path.Ext(name) != ".go" || ignoredByGo(name) || strings.HasPrefix(path.Base(name), GeneratedPrefix) {
			continue
		}
		file, err := p.ReadGo(name)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// ReadGo parses one Go file.
func (p *Project) ReadGo(name string) (*gosource.File, error) {
	text, err := p.Files.Read(name)
	if err != nil {
		return nil, err
	}
	return gosource.Parse(name, text)
}

// EditGo applies edit to a Go file, and writes the result into the draft.
func (p *Project) EditGo(name string, edit func(*gosource.File) error) error {
	file, err := p.ReadGo(name)
	if err != nil {
		return err
	}

	err = edit(file)
	if err != nil {
		return err
	}
	p.Files.Write(name, file.Bytes())
	return nil
}

// CreateGo writes a new Go file into the draft. It fails if the file already exists or would
// redeclare a name in its package.
func (p *Project) CreateGo(name string, file *gosource.File) error {
	others, err := p.GoFolder(path.Dir(name))
	if err != nil {
		return err
	}

	err = p.Files.Create(name, file.Bytes())
	if err != nil {
		return err
	}

	for _, other := range others {
		for _, identifier := range file.Declarations() {
			if other.Package() == file.Package() && slices.Contains(other.Declarations(), identifier) {
				return fmt.Errorf("%s already declares %s: choose another name", other.Name, identifier)
			}
		}
	}
	return nil
}

// ReadYAML parses one YAML file.
func (p *Project) ReadYAML(name string) (*yamlsource.File, error) { return readYAML(p.Files, name) }

func readYAML(files *draft.Draft, name string) (*yamlsource.File, error) {
	text, err := files.Read(name)
	if err != nil {
		return nil, err
	}
	return yamlsource.Parse(name, text)
}

// Kustomization returns the path of the kustomization file in dir, and whether it exists. If there
// is none, the path ends in kustomization.yaml.
func (p *Project) Kustomization(dir string) (name string, exists bool) {
	for _, name := range KustomizationNames {
		if p.Files.Has(path.Join(dir, name)) {
			return path.Join(dir, name), true
		}
	}
	return path.Join(dir, KustomizationNames[0]), false
}

// EditKustomization applies edit to the kustomization in dir, and writes the result into the draft.
func (p *Project) EditKustomization(dir string, edit func(yamlsource.Kustomization) error) error {
	name, exists := p.Kustomization(dir)
	if !exists {
		return fmt.Errorf("%s is missing: create it, list the files in that directory as its resources, and repeat the command", name)
	}
	file, err := p.ReadYAML(name)
	if err != nil {
		return err
	}

	err = edit(yamlsource.Kustomization{File: file})
	if err != nil {
		return err
	}
	p.Files.Write(name, file.Bytes())
	return nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package project models the layout of an operator project: the PROJECT file with its kinds and
// versions, the locations of their files, and how templates become files. All changes go into a
// draft in memory.
//
// The layout and the PROJECT file are kubebuilder's, so both tools can work on one project.
// kubebuilder's plugins are not used, because their templates are internal, they require
// cert-manager, and they edit the current directory directly.
package project

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
)

// StorageMarker is the kubebuilder marker on the type of the version that the API server stores.
const StorageMarker = "storageversion"

// A Project is an operator's directory, together with pending changes.
type Project struct {
	Files  *draft.Draft
	Config *Config
}

// New returns an in-memory project that contains only a PROJECT file. If name is empty, it defaults
// to the last element of module. domain is empty if the project has no kind yet.
func New(dir, module, name, domain string) (*Project, error) {
	files := draft.New(dir)
	config, err := newConfig(files, module, cmp.Or(name, projectName(module)), domain)
	return &Project{Files: files, Config: config}, err
}

// Open returns the project that contains dir.
func Open(dir string) (*Project, error) {
	dir, err := findRoot(dir)
	if err != nil {
		return nil, err
	}

	files := draft.New(dir)
	config, err := loadConfig(files)
	if err != nil {
		return nil, err
	}
	if !hasOperatorTests(files) {
		return nil, errors.New("this command requires the layout that wherry new creates, including test/e2e/e2e_test.go: " +
			"use kubebuilder create instead")
	}

	p := &Project{Files: files, Config: config}
	return p, p.findLayouts()
}

// findRoot returns the nearest directory at or above dir that has a PROJECT file.
func findRoot(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}

	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(filepath.Join(dir, ConfigFile)); err == nil && !info.IsDir() {
			return dir, nil
		}
	}
	return "", errors.New("no PROJECT file in this directory or any parent: change to a project's directory, or create one with wherry new")
}

// hasOperatorTests reports whether a file in test/e2e mentions package operatortest, which
// distinguishes projects created by wherry new from those created by kubebuilder.
func hasOperatorTests(files *draft.Draft) bool {
	names, _ := files.List("test/e2e") // treat an unreadable directory as empty
	return slices.ContainsFunc(names, func(name string) bool {
		text, _ := files.Read(name)
		return bytes.Contains(text, []byte("operatortest"))
	})
}

// CheckModule returns an error if go.mod and PROJECT name different modules, because new import
// paths are built from PROJECT and would not resolve.
func (p *Project) CheckModule() error {
	text, _ := p.Files.Read("go.mod") // missing if the module's root is a parent directory
	if module := modfile.ModulePath(text); module != "" && module != p.Config.Module() {
		return fmt.Errorf("go.mod declares the module %s, but repo in the PROJECT file is %s: set \"repo: %[1]s\" in PROJECT",
			module, p.Config.Module())
	}
	return nil
}

// Stored returns the version of a kind that the API server stores and the project's code uses: the
// version with the StorageMarker, or the hub if no version is marked.
func (p *Project) Stored(kind string) (resource.Resource, error) {
	hub, err := p.Config.Hub(kind)
	if err != nil {
		return hub, err
	}

	for _, r := range p.Config.Versions(kind) {
		file, err := p.declaring(p.Values(r))
		if err != nil {
			return r, err
		}
		if file != nil && file.IsMarked(r.Kind, StorageMarker) {
			return r, nil
		}
	}
	return hub, nil
}

// TypesFile returns the file that declares the Go type of v's kind and version, which is
// v.TypesFile() unless the user has moved the type.
func (p *Project) TypesFile(v Values) (*gosource.File, error) {
	file, err := p.declaring(v)
	if err == nil && file == nil {
		err = fmt.Errorf("%s does not declare the type %s, although the PROJECT file lists it: declare it in %s",
			v.APIFolder(), v.Kind, v.TypesFile())
	}
	return file, err
}

// declaring is like TypesFile, but returns nil without an error if no file declares the type.
func (p *Project) declaring(v Values) (*gosource.File, error) {
	files, err := p.GoFolder(v.APIFolder())
	for _, file := range files {
		if slices.Contains(file.Declarations(), v.Kind) {
			return file, nil
		}
	}
	return nil, err
}

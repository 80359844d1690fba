// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/astutil"
)

// parseFolder returns the Go files of a folder by their paths, without generated ones.
func (p *project) parseFolder(positions *token.FileSet, dir string) (map[string]*ast.File, error) {
	entries, err := p.files.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	files := map[string]*ast.File{}
	for _, entry := range entries {
		if path.Ext(entry.Name()) != ".go" || strings.ContainsAny(entry.Name()[:1], "._") || strings.HasPrefix(entry.Name(), generatedPrefix) {
			continue
		}
		name := path.Join(dir, entry.Name())
		text, err := p.files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if files[name], err = parser.ParseFile(positions, name, text, parser.ParseComments); err != nil {
			return nil, fmt.Errorf("correct this first: %w", err)
		}
	}
	return files, nil
}

// resolve returns what those files declare that belong to a package, and fills info. Imports are not followed.
func resolve(positions *token.FileSet, name string, info *types.Info, files ...*ast.File) *types.Scope {
	pkg := types.NewPackage(name, name)
	_ = types.NewChecker(&types.Config{Error: func(error) {}}, positions, pkg, info).Files(files) // each import is an error
	return pkg.Scope()
}

// checkDeclarations returns an error if a new Go file declares a name that its package has already.
func (p *project) checkDeclarations(name string, text []byte) error {
	positions := token.NewFileSet()
	others, err := p.parseFolder(positions, path.Dir(name))
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(positions, name, text, 0)
	if err != nil {
		return err
	}
	taken := resolve(positions, file.Name.Name, nil, slices.Collect(maps.Values(others))...)
	for _, declared := range resolve(positions, file.Name.Name, nil, file).Names() {
		if other := taken.Lookup(declared); other != nil {
			return fmt.Errorf("%s declares %s already: choose another name", positions.Position(other.Pos()).Filename, declared)
		}
	}
	return nil
}

// copyTypes returns the hub's file of types for the package of another version. What it uses from other files stays shared.
func (p *project) copyTypes(hub values, version string) ([]byte, error) {
	positions := token.NewFileSet()
	files, err := p.parseFolder(positions, "api/"+hub.Version)
	if err != nil {
		return nil, err
	}
	file := files[hub.typesFile()]
	if file == nil {
		return nil, fmt.Errorf("%s is missing: declare %s there, the new version gets a copy", hub.typesFile(), hub.Kind)
	}
	delete(files, "api/"+hub.Version+"/groupversion_info.go") // each version has its own
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	scope := resolve(positions, file.Name.Name, info, slices.Collect(maps.Values(files))...)
	own := positions.File(file.Pos())
	for use, declared := range info.Uses {
		if positions.File(use.Pos()) != own || declared.Parent() != scope || positions.File(declared.Pos()) == own {
			continue
		}
		if !declared.Exported() {
			return nil, fmt.Errorf("%s uses %s, which its copy in %s cannot reach: export it, or move it into that file", own.Name(), use.Name, version)
		}
		use.Name = hub.Alias + "." + use.Name
		astutil.AddNamedImport(positions, file, hub.Alias, hub.Module+"/api/"+hub.Version)
	}
	file.Name.Name = version
	var text bytes.Buffer
	if err := format.Node(&text, positions, file); err != nil {
		return nil, err
	}
	return format.Source(storageMarker.ReplaceAll(text.Bytes(), nil))
}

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
	"path/filepath"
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
		name := path.Join(dir, entry.Name())
		if path.Ext(name) != ".go" || ignoredByGo(name) || strings.HasPrefix(entry.Name(), generatedPrefix) || p.removed[name] {
			continue
		}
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

func ignoredByGo(name string) bool { return strings.ContainsAny(path.Base(name)[:1], "._") }

// folders returns the folders of the project's own module, without those of tools.
func (p *project) folders() (dirs []string, err error) {
	err = p.files.Walk(".", func(name string, info fs.FileInfo, err error) error {
		if err != nil || !info.IsDir() {
			return err
		}
		name = filepath.ToSlash(name)
		ofTools := slices.Contains([]string{"bin", "dist", "vendor"}, name) || info.Name() == "testdata" || ignoredByGo(name)
		if name != "." && (ofTools || p.has(name+"/go.mod")) {
			return fs.SkipDir
		}
		dirs = append(dirs, name)
		return nil
	})
	return dirs, err
}

// parseAll returns the Go files of the project by their paths, without generated ones.
func (p *project) parseAll(positions *token.FileSet) (map[string]*ast.File, error) {
	dirs, err := p.folders()
	if err != nil {
		return nil, err
	}
	all := map[string]*ast.File{}
	for _, dir := range dirs {
		files, err := p.parseFolder(positions, dir)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, files)
	}
	return all, nil
}

func sourceText(positions *token.FileSet, file *ast.File) ([]byte, error) {
	var text bytes.Buffer
	if err := format.Node(&text, positions, file); err != nil {
		return nil, err
	}
	return format.Source(text.Bytes()) // new nodes have no positions, so the first pass may lay them out badly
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

// copySource returns a Go file of one version for the package of another. What it uses from other files stays shared, except for the
// kind's types and what each version has of its own.
func (p *project) copySource(name string, from values, version string) ([]byte, error) {
	positions := token.NewFileSet()
	files, err := p.parseFolder(positions, from.apiFolder())
	if err != nil {
		return nil, err
	}
	file := files[name]
	if file == nil {
		return nil, fmt.Errorf("%s is missing: put that part of %s there, the new version gets a copy", name, from.Kind)
	}
	copied := []string{name, from.typesFile(), from.groupFile(), from.copyFieldsFile()}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	scope := resolve(positions, file.Name.Name, info, slices.Collect(maps.Values(files))...)
	for use, declared := range info.Uses {
		if positions.File(use.Pos()).Name() != name || declared.Parent() != scope || slices.Contains(copied, positions.File(declared.Pos()).Name()) {
			continue
		}
		if !declared.Exported() {
			return nil, fmt.Errorf("%s uses %s, which its copy in %s cannot reach: export it, or move it into that file", name, use.Name, version)
		}
		use.Name = from.Alias + "." + use.Name
		astutil.AddNamedImport(positions, file, from.Alias, from.apiPackage())
	}
	file.Name.Name = version
	text, err := sourceText(positions, file)
	if err != nil {
		return nil, err
	}
	return format.Source(storageMarker.ReplaceAll(text, nil))
}

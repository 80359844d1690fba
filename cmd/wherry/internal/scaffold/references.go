// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/format"
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/txtar"
)

// importName returns the name under which a file imports one of the project's packages, or "".
func importName(file *ast.File, pkg string) string {
	for _, spec := range file.Imports {
		if spec.Path.Value != strconv.Quote(pkg) {
			continue
		}
		if spec.Name != nil {
			return spec.Name.Name
		}
		return path.Base(pkg)
	}
	return ""
}

// references returns the expressions in a file that name something of an imported package.
func references(file *ast.File, pkg string) (all []*ast.SelectorExpr) {
	name := importName(file, pkg)
	for node := range ast.Preorder(file) {
		if selector, ok := node.(*ast.SelectorExpr); ok && isIdent(selector.X, name) {
			all = append(all, selector)
		}
	}
	return all
}

func isIdent(node ast.Node, name string) bool {
	ident, ok := node.(*ast.Ident)
	return ok && ident.Name == name
}

// chooseImportName returns the name under which a file imports a package, or else the first of the names that the file does not use.
func chooseImportName(file *ast.File, pkg string, names ...string) string {
	taken := map[string]bool{}
	for node := range ast.Preorder(file) {
		if ident, ok := node.(*ast.Ident); ok && ident != file.Name {
			taken[ident.Name] = true
		}
	}
	return cmp.Or(importName(file, pkg), names[max(0, slices.IndexFunc(names, func(name string) bool { return !taken[name] }))])
}

// A redirection has a file take some names from another package.
type redirection struct {
	refs     []*ast.SelectorExpr
	from, to string // import paths
	as       string // the name of to in the file
}

// redirect writes a file with a redirection. It keeps the old import only if it is still used.
func (p *project) redirect(name string, positions *token.FileSet, file *ast.File, r redirection) error {
	for _, ref := range r.refs {
		ref.X = &ast.Ident{NamePos: ref.X.Pos(), Name: r.as}
	}
	text, err := sourceText(positions, file)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	// The imports are edited as text, because astutil moves the comments between them, and one of those is a marker.
	lines := ""
	if importName(file, r.to) == "" {
		lines = "${1}" + strings.TrimPrefix(r.as+" ", path.Base(r.to)+" ") + strconv.Quote(r.to) + "\n"
	}
	if len(references(file, r.from)) > 0 {
		lines += "${0}"
	}
	old := regexp.MustCompile(`(?m)^(import |\t)(\w+ )?` + regexp.QuoteMeta(strconv.Quote(r.from)) + `( +//.*)?\n`)
	if text, err = format.Source(old.ReplaceAll(text, []byte(lines))); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return p.write(name, text)
}

// declarations returns the names that a file declares for its package. A missing file has none.
func declarations(positions *token.FileSet, file *ast.File) []string {
	if file == nil {
		return nil
	}
	return resolve(positions, file.Name.Name, nil, file).Names()
}

// A use is a place where one file names what another file of its package declares.
type use struct {
	name       string
	at         token.Position
	declaredIn string
}

func (u use) String() string { return fmt.Sprintf("%s:%d: %s", u.at.Filename, u.at.Line, u.name) }

// usesWithin returns the uses between the files of a folder.
func (p *project) usesWithin(dir string) (uses []use, err error) {
	positions := token.NewFileSet()
	files, err := p.parseFolder(positions, dir)
	if err != nil {
		return nil, err
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	byPackage := map[string][]*ast.File{} // a folder may have a test package too
	for _, name := range slices.Sorted(maps.Keys(files)) {
		byPackage[files[name].Name.Name] = append(byPackage[files[name].Name.Name], files[name])
	}
	for name, files := range byPackage {
		resolve(positions, name, info, files...)
	}
	for ident, declared := range info.Uses {
		u := use{ident.Name, positions.Position(ident.Pos()), positions.Position(declared.Pos()).Filename}
		if u.declaredIn != "" && u.declaredIn != u.at.Filename {
			uses = append(uses, u)
		}
	}
	return uses, nil
}

// handWritten reports whether there is a Go file with other code than a template gives it. Comments and layout do not count.
func (p *project) handWritten(name string, v values, template string) bool {
	text, readErr := p.files.ReadFile(name)
	entries, templateErr := execute(v, template)
	asGiven := slices.ContainsFunc(entries, func(e txtar.File) bool { return e.Name == name && slices.Equal(tokens(e.Data), tokens(text)) })
	return p.has(name) && (readErr != nil || templateErr != nil || !asGiven)
}

// tokens returns the words of Go code.
func tokens(text []byte) (words []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, 0)
	for _, kind, word := s.Scan(); kind != token.EOF; _, kind, word = s.Scan() {
		words = append(words, kind.String()+word)
	}
	return words
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A layout assigns the directories of a repository to parts.
type layout struct {
	module    string            // the import path of the repository's root
	partByDir map[string]string // a directory that isn't listed belongs to the part of its parent
}

func (l layout) partOf(dir string) string {
	if part, found := l.partByDir[dir]; found || dir == "." {
		return part
	}
	return l.partOf(path.Dir(dir))
}

// measure returns the lines of code in each part.
func (l layout) measure(repository fs.FS) (map[string]int, error) {
	// Fail after a rename, because the directory would otherwise count towards its parent's part.
	for dir := range l.partByDir {
		if _, err := fs.Stat(repository, dir); err != nil {
			return nil, err
		}
	}
	packages, err := l.readPackages(repository)
	if err != nil {
		return nil, err
	}

	lines, counted := map[string]int{}, map[string]bool{}
	var count func(part, dir string)
	count = func(part, dir string) {
		if counted[dir] {
			return
		}
		counted[dir] = true
		lines[part] += packages[dir].lines
		for _, imported := range packages[dir].internalImports {
			count(part, imported)
		}
	}
	for _, part := range parts {
		for dir := range packages {
			if !isInternal(dir) && l.partOf(dir) == part {
				count(part, dir)
			}
		}
	}
	return lines, nil
}

func isInternal(dir string) bool { return slices.Contains(strings.Split(dir, "/"), "internal") }

type goPackage struct {
	lines           int
	internalImports []string // directories of the same repository
}

// readPackages returns the repository's packages by directory.
func (l layout) readPackages(repository fs.FS) (map[string]goPackage, error) {
	packages := map[string]goPackage{}
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isIgnored(entry.Name()):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}

		source, err := fs.ReadFile(repository, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			return fmt.Errorf("read the imports: %w", err)
		}
		if ast.IsGenerated(file) {
			return nil
		}

		pkg := packages[path.Dir(name)]
		pkg.lines += linesOfCode(source)
		for _, spec := range file.Imports {
			dir, isOwn := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), l.module+"/")
			if isOwn && isInternal(dir) {
				pkg.internalImports = append(pkg.internalImports, dir)
			}
		}
		packages[path.Dir(name)] = pkg
		return nil
	})
	return packages, err
}

func isIgnored(dirName string) bool {
	return dirName == "testdata" || dirName == "bin" || strings.HasPrefix(dirName, ".")
}

// linesOfCode counts the lines that contain a token, or part of one.
func linesOfCode(source []byte) int {
	file := token.NewFileSet().AddFile("", -1, len(source))
	var tokens scanner.Scanner
	tokens.Init(file, source, nil, 0)

	hasCode := map[int]bool{}
	for {
		position, kind, text := tokens.Scan()
		if kind == token.EOF {
			return len(hasCode)
		}
		if kind == token.SEMICOLON {
			continue // the scanner inserts these, even in comments
		}
		for offset := range strings.Count(text, "\n") + 1 { // a raw string can span lines
			hasCode[file.Line(position)+offset] = true
		}
	}
}

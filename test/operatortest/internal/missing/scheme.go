// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Group is an API package that the operator's scheme lacks.
type Group struct {
	Path     string // to import
	Function string // of the package, such as AddToScheme
	name     string // of the import in cmd/main.go
	imported bool
}

// Group returns how cmd/main.go can add a package to its scheme, beside others that it lacks. It returns false if the call is there.
func (p *Project) Group(importPath, function string, others []Group) (Group, bool) {
	g := Group{Path: importPath, Function: function}
	var taken []string
	for _, other := range others {
		taken = append(taken, other.name)
	}
	main := p.text("cmd/main.go")
	file, _ := parser.ParseFile(token.NewFileSet(), "", main, parser.ImportsOnly) // never nil with a source
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if imported == importPath && name != "_" {
			g.name, g.imported = name, true
			return g, !regexp.MustCompile(`(?m)^[^/\n]*\b` + regexp.QuoteMeta(name+"."+function+"(scheme)")).Match(main)
		}
		taken = append(taken, name)
	}
	g.name = importName(importPath, taken)
	return g, true
}

var notInName = regexp.MustCompile(`^[^a-z]+|[^a-z0-9]`)

// importName returns the usual name for an API package, such as batchv1, or a longer one if that is taken.
func importName(importPath string, taken []string) string {
	name, words := "", 0
	for _, word := range slices.Backward(strings.Split(importPath, "/")) {
		if word == "api" || word == "apis" || word == "pkg" {
			continue
		}
		name = notInName.ReplaceAllString(strings.ToLower(word), "") + name
		if words++; words >= 2 && !slices.Contains(taken, name) {
			break
		}
	}
	return name
}

// Groups returns the lines that add packages to the operator's scheme.
func Groups(groups []Group) List {
	var entries []entry
	for _, g := range groups {
		if !g.imported {
			entries = append(entries, entry{section: imports, text: fmt.Sprintf("%s %q", g.name, g.Path)})
		}
		entries = append(entries, entry{section: registrations, text: fmt.Sprintf("utilruntime.Must(%s.%s(scheme))", g.name, g.Function)})
	}
	return listOf(entries...)
}

// InTest returns the line that adds a package to the scheme of a test.
func InTest(test, importPath string) List {
	name := importName(importPath, nil)
	return listOf(entry{section: testRegistrations, text: fmt.Sprintf("%s: %s.AddToScheme, with the import %s %q", test, name, name, importPath)})
}

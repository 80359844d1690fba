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
	Path     string // the import path
	Function string // the package's function that registers its types, such as AddToScheme

	name     string // the name that cmd/main.go uses, or should use, for the package
	imported bool   // cmd/main.go already imports the package
}

// Group works out what cmd/main.go needs in order to register the package at importPath by calling
// function. If the package is not imported yet, Group picks an import name that clashes neither
// with the existing imports nor with others, the groups already found to be missing.
//
// The boolean result is false if cmd/main.go already makes that call.
func (p *Project) Group(importPath, function string, others []Group) (Group, bool) {
	g := Group{Path: importPath, Function: function}

	var usedNames []string
	for _, other := range others {
		usedNames = append(usedNames, other.name)
	}

	source := p.text(p.layout.MainFile())
	// ParseFile returns a partial file rather than nil if the source has syntax errors.
	file, _ := parser.ParseFile(token.NewFileSet(), "", source, parser.ImportsOnly)
	for _, spec := range file.Imports {
		specPath, _ := strconv.Unquote(spec.Path.Value)
		name := path.Base(specPath)
		if spec.Name != nil {
			name = spec.Name.Name
		}

		if specPath == importPath && name != "_" {
			g.name, g.imported = name, true
			// Allow no slash before the call, so that a commented-out line does not match.
			return g, !regexp.MustCompile(`(?m)^[^/\n]*\b` + regexp.QuoteMeta(name+"."+function+"(scheme)")).Match(source)
		}
		usedNames = append(usedNames, name)
	}

	g.name = importName(importPath, usedNames)
	return g, true
}

// notInName matches the characters to drop from a path element to make it part of an identifier.
var notInName = regexp.MustCompile(`^[^a-z]+|[^a-z0-9]`)

// importName returns the conventional name for an API package, such as batchv1 for
// k8s.io/api/batch/v1. It joins the last two meaningful elements of the path, and prepends further
// ones while the name is in usedNames.
func importName(importPath string, usedNames []string) string {
	name, words := "", 0
	for _, word := range slices.Backward(strings.Split(importPath, "/")) {
		if word == "api" || word == "apis" || word == "pkg" {
			continue
		}

		name = notInName.ReplaceAllString(strings.ToLower(word), "") + name
		words++
		if words >= 2 && !slices.Contains(usedNames, name) {
			break
		}
	}
	return name
}

// Groups returns the imports and calls that add groups to the operator's scheme.
func Groups(groups []Group) List {
	var entries []entry
	for _, g := range groups {
		if !g.imported {
			entries = append(entries, entry{section: imports, text: fmt.Sprintf("%s %q", g.name, g.Path)})
		}
		entries = append(entries, entry{
			section: registrations,
			text:    fmt.Sprintf("utilruntime.Must(%s.%s(scheme))", g.name, g.Function),
		})
	}
	return listOf(entries...)
}

// InTest returns the advice to add the package at importPath to the scheme of the named test.
func InTest(test, importPath string) List {
	name := importName(importPath, nil)
	return listOf(entry{
		section: testRegistrations,
		text:    fmt.Sprintf("%s: %s.AddToScheme, with the import %s %q", test, name, name, importPath),
	})
}

// A Type is a Go type that the operator's scheme lacks.
type Type struct {
	Path string // the import path of its package
	Name string
}

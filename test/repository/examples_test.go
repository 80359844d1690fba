// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// exampleFolders are the folders whose packages need examples.
var exampleFolders = []string{"client", "controller", "cache"}

// noExamples are packages in exampleFolders that programs do not use directly.
var noExamples = []string{"cache/cacheapi", "cache/packed", "client/fake/conformance", "controller/history", "controller/recovery"}

// internalNames are exported names that only other packages of this module use.
var internalNames = []string{
	"controller/delivery.New", "controller/handler.Prepare", "controller/handler.ReadsMetadataOnly", "controller/handler.Validate",
	"controller/priorityqueue.Trace", "controller/source.StartRun",
}

// TestEveryConstructorHasAnExample checks that exported functions, options types and chainable methods of builders have an
// example with checked output.
func TestEveryConstructorHasAnExample(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range packages(t) {
		if !withinAny(p.rel(), exampleFolders) || withinAny(p.rel(), noExamples) || strings.Contains(p.rel(), "/internal/") {
			continue
		}
		set := token.NewFileSet()
		var files, tests []*ast.File
		paths, err := filepath.Glob(filepath.Join(p.Dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			file, err := parser.ParseFile(set, path, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(path, "_test.go") {
				tests = append(tests, file)
			} else if filepath.Base(path) != "deprecated.go" {
				files = append(files, file)
			}
		}
		shown := namesWithExample(tests)
		for _, name := range namesThatNeedExample(files) {
			seen[p.rel()+"."+name] = true
			if !shown[name] && !slices.Contains(internalNames, p.rel()+"."+name) {
				t.Errorf("%s: %s has no example with checked output", p.rel(), name)
			}
		}
	}
	for _, name := range internalNames {
		if !seen[name] {
			t.Errorf("internalNames contains %s, which does not exist", name)
		}
	}
	// Check that the loop above finds all sorts of names.
	for _, name := range []string{"client.New", "client.ListOptions", "client/fake.ClientBuilder_WithScheme", "client/log/zap.Level", "client/config.GetConfigOrDie",
		"controller/builder.ControllerManagedBy", "controller/source.Kind", "cache.Options"} {
		if !seen[name] {
			t.Errorf("%s was not checked", name)
		}
	}
}

func TestNeedExample(t *testing.T) {
	const source = `package p
func New() int
func inner()
type Options struct{}
type MatchOptions struct{}
type Plain struct{}
type hiddenOptions struct{}
type Builder struct{}
func (b *Builder) WithMore() *Builder
func (b *Builder) Build() int
func (b *Builder) with() *Builder
func (p *Plain) Same() *Plain
`
	const examples = `package p_test
func ExampleNew() {
	// Output: 1
}
func ExampleOptions_with() {
	// Output: 1
}
func ExampleMatchOptions() {
	println()
}
func ExamplePlain_Same() {
	// Unordered output: 1
}
`
	parse := func(text string) []*ast.File {
		f, err := parser.ParseFile(token.NewFileSet(), "x_test.go", text, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		return []*ast.File{f}
	}
	want := []string{"Builder_WithMore", "MatchOptions", "New", "Options"}
	if got := namesThatNeedExample(parse(source)); !slices.Equal(got, want) {
		t.Errorf("names that need an example: %v, want %v", got, want)
	}
	want = []string{"New", "Options", "Plain_Same"}
	if got := slices.Sorted(maps.Keys(namesWithExample(parse(examples)))); !slices.Equal(got, want) {
		t.Errorf("names with an example: %v, want %v", got, want)
	}
}

// namesWithExample returns the names that have an example with checked output.
func namesWithExample(tests []*ast.File) map[string]bool {
	shown := map[string]bool{}
	for _, example := range doc.Examples(tests...) {
		if example.Output == "" {
			continue
		}
		name, rest, _ := strings.Cut(example.Name, "_")
		if method, _, _ := strings.Cut(rest, "_"); ast.IsExported(method) {
			name += "_" + method // a suffix that is not a method starts with a lower-case letter
		}
		shown[name] = true
	}
	return shown
}

// namesThatNeedExample returns the exported names of a package that need an example, sorted, as examples write them.
func namesThatNeedExample(files []*ast.File) []string {
	var names []string
	for _, file := range files {
		for _, declared := range file.Decls {
			switch d := declared.(type) {
			case *ast.FuncDecl:
				switch on := receiver(d); {
				case !d.Name.IsExported():
				case d.Recv == nil:
					names = append(names, d.Name.Name)
				case strings.HasSuffix(on, "Builder") && returnsOnly(d, on):
					names = append(names, on+"_"+d.Name.Name)
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if s, ok := spec.(*ast.TypeSpec); ok && s.Name.IsExported() && strings.HasSuffix(s.Name.Name, "Options") {
						names = append(names, s.Name.Name)
					}
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

// receiver returns the name of a method's receiver type, or "" for a function.
func receiver(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	return typeName(f.Recv.List[0].Type)
}

// returnsOnly reports whether the only result of a method is of a type, or a pointer to it.
func returnsOnly(f *ast.FuncDecl, typ string) bool {
	return f.Type.Results != nil && len(f.Type.Results.List) == 1 && typeName(f.Type.Results.List[0].Type) == typ
}

func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.Ident:
		return e.Name
	}
	return ""
}

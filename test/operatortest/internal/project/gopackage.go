// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// The paths of the two libraries' root modules.
const (
	wherry            = "github.com/wherry-dev/wherry"
	controllerRuntime = "sigs.k8s.io/controller-runtime"
)

// A goPackage is an entry in the output of go list.
type goPackage struct {
	Name, ImportPath, Dir string
	Standard              bool
	GoFiles               []string
	Deps                  []string // the import paths of all dependencies, including indirect ones
}

// listPackages runs go list with args in dir. It also returns packages that do not compile.
func listPackages(ctx context.Context, dir string, args ...string) ([]*goPackage, error) {
	list := []string{"list", "-buildvcs=false", "-e", "-json=Name,ImportPath,Dir,Standard,GoFiles,Deps"}
	text, err := process.Output(ctx, dir, "go", append(list, args...)...)
	if err != nil {
		return nil, err
	}

	var packages []*goPackage
	decoder := json.NewDecoder(bytes.NewReader(text))
	for decoder.More() {
		p := &goPackage{}
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		// A pattern that matches nothing is listed too, without a directory.
		if p.Dir != "" {
			packages = append(packages, p)
		}
	}
	return packages, nil
}

// ownPackages returns the packages of the project in dir.
func ownPackages(ctx context.Context, dir string) ([]*goPackage, error) {
	// List ./cmd explicitly, because ./... skips it if it is a symlink or another workspace module.
	return listPackages(ctx, dir, "./...", "./cmd")
}

func (p *goPackage) isMain() bool { return p.Name == "main" }

func (p *goPackage) isIn(dir string) bool { return isSameDir(p.Dir, dir) }

// isSameDir reports whether two paths lead to the same directory.
func isSameDir(a, b string) bool {
	infoA, errA := os.Stat(filepath.Clean(a))
	infoB, errB := os.Stat(filepath.Clean(b))
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (p *goPackage) dependsOn(importPath string) bool { return slices.Contains(p.Deps, importPath) }

// isFramework reports whether the package belongs to Go, Kubernetes, controller-runtime, Wherry or
// a flag library. The search for the operator's flags skips these packages, because their source
// mentions flag names without defining them for the program.
func (p *goPackage) isFramework() bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(p.ImportPath+"/", prefix+"/") }
	return p.Standard || slices.ContainsFunc([]string{"k8s.io", controllerRuntime, wherry, "github.com/spf13"}, hasPrefix)
}

// sourceOf returns the concatenated source of the packages, skipping unreadable files.
func sourceOf(packages []*goPackage) string {
	var all strings.Builder
	for _, p := range packages {
		for _, name := range p.GoFiles {
			text, _ := os.ReadFile(filepath.Join(p.Dir, name))
			all.Write(text)
		}
	}
	return all.String()
}

// findFile returns the name of the package's first file that matches, or "". It skips files with
// syntax errors, which the build reports.
func (p *goPackage) findFile(matches func(*ast.File) bool) string {
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err == nil && matches(file) {
			return name
		}
	}
	return ""
}

// declaresMain reports whether file declares func main.
func declaresMain(file *ast.File) bool { return slices.Contains(declaredNames(file), "main") }

// managerConstructors maps import paths to their function that creates a manager.
var managerConstructors = map[string]struct{ packageName, function string }{
	controllerRuntime:                  {"controllerruntime", "NewManager"},
	controllerRuntime + "/pkg/manager": {"manager", "New"},
	wherry:                             {"wherry", "NewManager"},
	wherry + "/manager":                {"manager", "New"},
}

// createsManager reports whether file refers to one of managerConstructors.
func createsManager(file *ast.File) bool { return countManagers(file) > 0 }

// countManagers returns how many times file refers to one of managerConstructors.
func countManagers(file *ast.File) (count int) {
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked the quotes
		constructor, found := managerConstructors[path]
		if spec.Name != nil {
			constructor.packageName = spec.Name.Name
		}
		if found {
			count += countReferences(file, constructor.packageName, constructor.function)
		}
	}
	return count
}

// countReferences counts the occurrences of packageName.name in file.
func countReferences(file *ast.File, packageName, name string) (count int) {
	for node := range ast.Preorder(file) {
		selector, isSelector := node.(*ast.SelectorExpr)
		if !isSelector || selector.Sel.Name != name {
			continue
		}
		if qualifier, isName := selector.X.(*ast.Ident); isName && qualifier.Name == packageName {
			count++
		}
	}
	return count
}

// DeclaredNames returns the names of the functions and variables in a package that the project
// imports. Unlike go doc, it needs no module beyond those of the build, and so no network.
func (p *Project) DeclaredNames(ctx context.Context, importPath string) ([]string, error) {
	packages, err := listPackages(ctx, p.Dir, importPath)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, listed := range packages {
		for _, name := range listed.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			names = append(names, declaredNames(file)...)
		}
	}
	return names, nil
}

// declaredNames returns the names of the functions and variables at the top level of file.
func declaredNames(file *ast.File) []string {
	var names []string
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv == nil {
				names = append(names, node.Name.Name)
			}
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				names = append(names, name.Name)
			}
			return false
		}
		return true
	})
	return names
}

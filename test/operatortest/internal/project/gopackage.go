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
	GoFiles               []string
	Deps                  []string // the import paths of all dependencies, including indirect ones
	DepsErrors            []struct{ Err string }
}

// listPackages runs go list with args in dir. It also returns packages that do not compile.
func listPackages(ctx context.Context, dir string, args ...string) ([]*goPackage, error) {
	list := []string{"list", "-buildvcs=false", "-e", "-json=Name,ImportPath,Dir,GoFiles,Deps,DepsErrors"}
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

// isSameDir reports whether two paths lead to the same directory.
func isSameDir(a, b string) bool {
	infoA, errA := os.Stat(filepath.Clean(a))
	infoB, errB := os.Stat(filepath.Clean(b))
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (p *goPackage) dependsOn(importPath string) bool { return slices.Contains(p.Deps, importPath) }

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
			declared, err := listed.declaredIn(name)
			if err != nil {
				return nil, err
			}
			names = append(names, declared...)
		}
	}
	return names, nil
}

// declaredIn returns the names of the functions and variables at the top level of one of p's files.
func (p *goPackage) declaredIn(name string) ([]string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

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
	return names, nil
}

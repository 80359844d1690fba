// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"go/build"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// modulePath is the import path of the root of the repository.
const modulePath = "github.com/wherry-dev/wherry"

// leaving matches code that may run a program, or find a file outside its folder.
var leaving = regexp.MustCompile(strings.Join([]string{
	`"os/exec"`, `/(testscript|gexec)"`, `[/"]go/(packages|build|importer)"`, `os\.StartProcess`,
	`os\.Getwd`, `filepath\.Abs`, `runtime\.Caller\(0\)`, "[\"`/]\\.\\.[\"`/]",
}, "|"))

// serverStarters are the packages that run only the API server, which is an input of all tests.
var serverStarters = []string{"test/envtest", "test/envtest/program"}

// reach finds out from the source which tests may read files outside their own folder. In doubt, they do.
type reach struct {
	root     string
	imported map[string]bool // the answers for imported packages, by folder
}

func newReach(root string) *reach { return &reach{root: root, imported: map[string]bool{}} }

// leavesFolder reports whether the tests in a folder, or a package of ours that they import, may leave the folder.
func (r *reach) leavesFolder(folder string) bool {
	p, err := build.ImportDir(filepath.Join(r.root, folder), 0)
	if err != nil {
		return true
	}
	files := slices.Concat(p.GoFiles, p.CgoFiles, p.TestGoFiles, p.XTestGoFiles)
	return anyLeaves(p.Dir, files) || slices.ContainsFunc(slices.Concat(p.Imports, p.TestImports, p.XTestImports), r.importLeaves)
}

// importLeaves is the same for an imported package, whose tests do not count.
func (r *reach) importLeaves(importPath string) bool {
	rest, ours := strings.CutPrefix(importPath, modulePath)
	folder := strings.TrimPrefix(rest, "/")
	if !ours {
		return false
	}
	if leaves, known := r.imported[folder]; known {
		return leaves
	}
	r.imported[folder] = true // ends a circle of imports
	p, err := build.ImportDir(filepath.Join(r.root, folder), 0)
	if err != nil {
		return true
	}
	itself := !slices.Contains(serverStarters, folder) && anyLeaves(p.Dir, slices.Concat(p.GoFiles, p.CgoFiles))
	leaves := itself || slices.ContainsFunc(p.Imports, r.importLeaves)
	r.imported[folder] = leaves
	return leaves
}

func anyLeaves(dir string, files []string) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		code, err := os.ReadFile(filepath.Join(dir, name))
		return err != nil || leaving.Match(code)
	})
}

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

// outsideAccess matches code that may run a program or locate a file outside its folder.
var outsideAccess = regexp.MustCompile(strings.Join([]string{
	// Running a program, directly or through a library.
	`"os/exec"`, `/(testscript|gexec)"`, `[/"]go/(packages|build|importer)"`, `os\.StartProcess`,
	// Building a path from the working directory, the source file's location, or "..".
	`os\.Getwd`, `filepath\.Abs`, `runtime\.Caller\(0\)`, "[\"`/]\\.\\.[\"`/]",
}, "|"))

// serverStarters lists the packages whose matches of outsideAccess don't count. They only build or
// run the API server, and a change to that already makes every test rerun.
var serverStarters = []string{"test/envtest", "test/envtest/program", "test/internal/compiler"}

// testBuild is another package whose matches don't count. Its code runs only in operators built by
// operatortest, and a test that imports operatortest is already treated as reading outside its
// folder.
const testBuild = "internal/testbuild"

// reach decides which changes can invalidate a package's cached test result. It searches the source
// code for signs that the tests "leave" their folder, that is, read files outside it. setInputs
// makes such tests rerun after any change to the checkout. If the source cannot be read, reach
// assumes that the tests do leave.
type reach struct {
	root     string
	imported map[string]bool // the answers for imported packages, by folder
}

func newReach(root string) *reach { return &reach{root: root, imported: map[string]bool{}} }

// leavesFolder reports whether the tests in a folder, or a package of ours that they import, may
// leave the folder.
func (r *reach) leavesFolder(folder string) bool {
	p, err := build.ImportDir(filepath.Join(r.root, folder), 0)
	if err != nil {
		return true
	}
	files := slices.Concat(p.GoFiles, p.CgoFiles, p.TestGoFiles, p.XTestGoFiles)
	imports := slices.Concat(p.Imports, p.TestImports, p.XTestImports)
	return anyFileLeaves(p.Dir, files) || slices.ContainsFunc(imports, r.importLeaves)
}

// importLeaves is like leavesFolder for an imported package, but ignores that package's tests.
func (r *reach) importLeaves(importPath string) bool {
	rest, ours := strings.CutPrefix(importPath, modulePath)
	folder := strings.TrimPrefix(rest, "/")
	if !ours {
		return false
	}
	if leaves, known := r.imported[folder]; known {
		return leaves
	}

	r.imported[folder] = true // stops the recursion if there is an import cycle
	p, err := build.ImportDir(filepath.Join(r.root, folder), 0)
	if err != nil {
		return true
	}

	leavesDirectly := !slices.Contains(serverStarters, folder) && folder != testBuild &&
		anyFileLeaves(p.Dir, slices.Concat(p.GoFiles, p.CgoFiles))
	leaves := leavesDirectly || slices.ContainsFunc(p.Imports, r.importLeaves)
	r.imported[folder] = leaves
	return leaves
}

// anyFileLeaves reports whether one of the files matches outsideAccess or cannot be read.
func anyFileLeaves(dir string, files []string) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		code, err := os.ReadFile(filepath.Join(dir, name))
		return err != nil || outsideAccess.Match(code)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"errors"
	"fmt"
	"go/ast"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// findMain returns the operator's main package among the packages of the project in dir. command
// is the container's command, or nil if that is unknown.
func findMain(packages []*goPackage, dir string, command []string) (*goPackage, error) {
	candidates := filter(packages, func(p *goPackage) bool { return p.isMain() && linksManager(p) })
	if len(candidates) == 0 {
		return nil, errors.New("no main package of this module imports controller-runtime's manager: " +
			"set Dir in operatortest.Options to the directory with the operator's go.mod")
	}

	// Importing the manager package proves little, because other programs, such as a CLI, often import
	// it indirectly through the API types. Look for the packages that actually create a manager.
	var creators []string
	for _, p := range packages {
		if p.findFile(createsManager) != "" {
			creators = append(creators, p.ImportPath)
		}
	}
	reachesCreator := func(p *goPackage) bool {
		return slices.Contains(creators, p.ImportPath) || slices.ContainsFunc(creators, p.dependsOn)
	}
	isNamedByCommand := func(p *goPackage) bool {
		return len(command) > 0 && path.Base(p.ImportPath) == path.Base(command[0])
	}
	isInCmd := func(p *goPackage) bool { return p.isIn(filepath.Join(dir, "cmd")) }
	isInRoot := func(p *goPackage) bool { return p.isIn(dir) }

	// Apply each criterion in turn, skipping any that no candidate meets.
	for _, sign := range []func(*goPackage) bool{reachesCreator, isNamedByCommand, isInCmd, isInRoot} {
		if matching := filter(candidates, sign); len(matching) > 0 {
			candidates = matching
		}
	}
	if len(candidates) == 1 {
		return candidates[0], nil
	}

	var paths []string
	for _, p := range candidates {
		paths = append(paths, p.ImportPath)
	}
	return nil, fmt.Errorf("several programs may be the operator (%s): move its main package to ./cmd, "+
		"or give its directory the name of the binary in the container's command", strings.Join(paths, ", "))
}

// createsSeveralManagers reports whether main and its dependencies among packages create a manager
// in more than one place.
func createsSeveralManagers(packages []*goPackage, main *goPackage) bool {
	count := 0
	hasSecond := func(file *ast.File) bool {
		count += countManagers(file)
		return count > 1
	}

	linked := filter(packages, func(p *goPackage) bool { return p == main || main.dependsOn(p.ImportPath) })
	return slices.ContainsFunc(linked, func(p *goPackage) bool { return p.findFile(hasSecond) != "" })
}

func linksManager(p *goPackage) bool {
	return p.dependsOn(controllerRuntime+"/pkg/manager") || p.dependsOn(wherry+"/manager")
}

// checkUsesWherry returns an error if any of the packages uses the manager of controller-runtime or
// of an older Wherry. A test cannot configure those managers, so the operator would listen on all
// addresses and its panics would go unnoticed.
func checkUsesWherry(packages []*goPackage) error {
	for _, p := range filter(packages, linksManager) {
		switch {
		case !p.dependsOn(wherry + "/manager"):
			return errors.New("the operator still uses controller-runtime: run wherry migrate on the project. " +
				"If it has the address flags of wherry new, but computes their names, name them in a comment instead")
		case !p.dependsOn(wherry + "/internal/testbuild"):
			return errors.New("the operator uses an older Wherry than its test: run wherry upgrade in the project")
		}
	}
	return nil
}

// mainFile returns the slash-separated path, relative to dir, of the file with func main.
func mainFile(main *goPackage, dir string) string {
	name := main.findFile(declaresMain)
	if name == "" {
		name = "main.go" // the build will fail and explain why
	}

	// Walk up from the package, because the two paths may differ in symbolic links.
	for parent := main.Dir; parent != filepath.Dir(parent); parent = filepath.Dir(parent) {
		if isSameDir(parent, dir) {
			break
		}
		name = path.Join(filepath.Base(parent), name)
	}
	return name
}

// filter returns the packages for which keep returns true.
func filter(packages []*goPackage, keep func(*goPackage) bool) []*goPackage {
	var kept []*goPackage
	for _, p := range packages {
		if keep(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

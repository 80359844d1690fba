// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// findMain returns the slash-separated path, relative to dir, of the file with the operator's func
// main. chosen is Options.Main, and container is the operator's.
func findMain(ctx context.Context, dir, chosen string, container corev1.Container) (file string, errs []error) {
	var packages []*goPackage
	var err error
	if chosen == "" {
		packages, err = ownPackages(ctx, dir)
	} else {
		packages, err = listPackages(ctx, dir, "./"+path.Clean(chosen))
	}
	if err != nil {
		return "", []error{err}
	}

	programs := filter(packages, (*goPackage).isMain)
	candidates := filter(programs, linksManager)
	if len(candidates) == 0 {
		return "", []error{explainNoCandidate(programs, chosen)}
	}

	// A test cannot configure another manager, which would listen on all addresses and accept any
	// cluster.
	if slices.ContainsFunc(candidates, func(p *goPackage) bool { return !p.dependsOn(wherry + "/internal/testbuild") }) {
		errs = append(errs, errors.New("the operator still uses controller-runtime: run wherry migrate on the project"))
	}

	main, err := chooseMain(candidates, dir, container)
	if err != nil {
		return "", append(errs, err)
	}
	return mainFile(main, dir), errs
}

// chooseMain returns the only candidate, or else the one that a convention singles out. Other
// programs, such as a CLI, are often candidates because the API types import the manager.
func chooseMain(candidates []*goPackage, dir string, container corev1.Container) (*goPackage, error) {
	hasName := func(name string) []*goPackage {
		return filter(candidates, func(p *goPackage) bool { return path.Base(p.ImportPath) == name })
	}
	isIn := func(dir string) []*goPackage {
		return filter(candidates, func(p *goPackage) bool { return isSameDir(p.Dir, dir) })
	}

	var binary string
	if len(container.Command) > 0 {
		binary = path.Base(container.Command[0])
	}
	for _, choice := range [][]*goPackage{candidates, hasName(binary), isIn(filepath.Join(dir, "cmd")), isIn(dir), hasName(container.Name)} {
		if len(choice) == 1 {
			return choice[0], nil
		}
	}

	var dirs []string
	for _, p := range candidates {
		dirs = append(dirs, "./"+path.Dir(mainFile(p, dir)))
	}
	return nil, fmt.Errorf("several programs may be the operator: set Main in operatortest.Options to one of %q", dirs)
}

// explainNoCandidate returns the error for a project in which none of the programs links a manager.
func explainNoCandidate(programs []*goPackage, chosen string) error {
	for _, p := range programs {
		if len(p.DepsErrors) > 0 { // so its imports are incomplete
			return fmt.Errorf("cannot load %s: %s", p.ImportPath, strings.TrimSpace(p.DepsErrors[0].Err))
		}
	}
	if chosen != "" {
		return fmt.Errorf("%s is no main package that imports a manager: set Main in operatortest.Options to the operator's "+
			"directory, relative to Dir", chosen)
	}
	return errors.New("no main package of this module imports a manager: " +
		"set Dir in operatortest.Options to the directory with the operator's go.mod")
}

func linksManager(p *goPackage) bool {
	return p.dependsOn(controllerRuntime+"/pkg/manager") || p.dependsOn(wherry+"/manager")
}

// mainFile returns the slash-separated path, relative to dir, of the file with func main.
func mainFile(main *goPackage, dir string) string {
	name := "main.go" // if no file has func main, the build will fail and explain why
	for _, file := range main.GoFiles {
		if names, _ := main.declaredIn(file); slices.Contains(names, "main") {
			name = file
		}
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
	return slices.DeleteFunc(slices.Clone(packages), func(p *goPackage) bool { return !keep(p) })
}

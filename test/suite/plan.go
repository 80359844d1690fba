// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"go/build"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// plan returns the steps of a mode. Patterns such as ./cache or ./client/... select packages, relative to the root of the
// repository. Without patterns, the plan is a whole run.
func plan(root string, m mode, patterns []string) ([]step, error) {
	members, err := groupMembers(root, m.groups)
	if err != nil {
		return nil, err
	}
	inWholeRun := map[string]bool{}
	for i, g := range m.groups {
		for _, folder := range members[i] {
			inWholeRun[folder] = inWholeRun[folder] || m.runs(g)
		}
	}

	var wanted []string
	for _, pattern := range patterns {
		folders, err := packageFolders(root, path.Clean(filepath.ToSlash(pattern)))
		if err != nil {
			return nil, err
		}
		isKnown := func(folder string) bool { _, known := inWholeRun[folder]; return known }
		if !slices.ContainsFunc(folders, isKnown) {
			return nil, fmt.Errorf("make %s does not test %s; make test-all has all of Wherry's tests", m.target, pattern)
		}
		wanted = append(wanted, folders...)
	}

	var steps []step
	for i, g := range m.groups {
		for _, folder := range members[i] {
			named := slices.Contains(wanted, folder)
			selected := named || len(patterns) == 0
			// A package that was asked for is tested in every mode.
			onRequest := named && !inWholeRun[folder] && !g.again
			if (selected && m.runs(g)) || onRequest {
				steps = addPackage(steps, m, g, folder)
			}
		}
	}
	return steps, nil
}

// addPackage adds a package to the last step if that has the same module and flags. Otherwise it adds a step.
func addPackage(steps []step, m mode, g group, folder string) []step {
	name, flags := g.name, append([]string{"-vet=" + m.vet}, g.flags...)
	if m.race(g) {
		name, flags = name+", with the race detector", append(flags, "-race")
	}
	testFlags := []string{"-timeout=" + m.timeout}
	if m.all {
		testFlags = append(testFlags, g.longFlags...)
	}

	if n := len(steps); n == 0 || steps[n-1].dir != g.dir || !slices.Equal(steps[n-1].flags, flags) ||
		!slices.Equal(steps[n-1].testFlags, testFlags) {
		steps = append(steps, step{name: name, dir: g.dir, flags: flags, testFlags: testFlags})
	}
	last := &steps[len(steps)-1]
	if !strings.HasSuffix(last.name, name) {
		last.name += "; " + name
	}
	relative := strings.TrimPrefix(folder+"/", g.dir+"/")
	last.packages = append(last.packages, "./"+strings.TrimSuffix(relative, "/"))
	return steps
}

// groupMembers returns the folders of the packages of each group.
func groupMembers(root string, groups []group) ([][]string, error) {
	members := make([][]string, len(groups))
	taken := map[string]bool{}
	for i, g := range groups {
		for _, pattern := range g.packages {
			folders, err := packageFolders(root, path.Join(g.dir, pattern))
			if err != nil {
				return nil, fmt.Errorf("the group %q in test/suite: %w", g.name, err)
			}
			for _, folder := range folders {
				if !g.omitted && (g.again || !taken[folder]) {
					members[i] = append(members[i], folder)
				}
				taken[folder] = taken[folder] || !g.again
			}
		}
	}
	return members, nil
}

// packageFolders returns the folders of the packages that a clean pattern matches, at least one. As for go test, "..." does not match
// packages in other modules.
func packageFolders(root, pattern string) (folders []string, err error) {
	top, recursive := pattern, path.Base(pattern) == "..."
	if recursive {
		top = path.Dir(pattern)
	}
	module, err := moduleFolder(root, top)
	if err != nil {
		return nil, err
	}
	err = fs.WalkDir(os.DirFS(root), top, func(folder string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		if folder != top && (!recursive || isIgnored(d.Name())) {
			return fs.SkipDir
		}
		if m, err := moduleFolder(root, folder); err != nil {
			return err
		} else if m != module {
			return fs.SkipDir
		}
		// Any other error is left to go test, which explains it.
		_, err = build.ImportDir(filepath.Join(root, folder), 0)
		if _, empty := errors.AsType[*build.NoGoError](err); !empty {
			folders = append(folders, folder)
		}
		return nil
	})
	if err == nil && len(folders) == 0 {
		err = fmt.Errorf("./%s matches no Go package", pattern)
	}
	return folders, err
}

// isIgnored reports whether the go command ignores folders with this name.
func isIgnored(name string) bool {
	return name == "testdata" || name == "vendor" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

// moduleFolder returns the folder of the module that contains a package.
func moduleFolder(root, folder string) (string, error) {
	if !fs.ValidPath(folder) {
		return "", fmt.Errorf("%s is not a folder of this repository: use one such as ./cache", folder)
	}
	if _, err := os.Stat(filepath.Join(root, folder)); err != nil {
		return "", err
	}
	for dir := folder; ; dir = path.Dir(dir) {
		_, err := os.Stat(filepath.Join(root, dir, "go.mod"))
		if err == nil || !errors.Is(err, fs.ErrNotExist) {
			return dir, err
		}
	}
}

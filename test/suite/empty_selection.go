// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// nothingRan returns the error for a run in which the PKG and RUN make variables selected no tests.
// Where possible, it suggests the command that the user probably meant.
func nothingRan(root string, steps []step, pattern string) error {
	var folders []string
	for _, s := range steps {
		for _, pkg := range s.packages {
			folders = append(folders, path.Join(s.dir, pkg))
		}
	}

	const seeContributing = "\n\"Find the package\" in CONTRIBUTING.md says what tests each part."
	if !slices.ContainsFunc(folders, func(folder string) bool { return hasTests(root, folder) }) {
		return errors.New("FAIL: PKG has no tests of its own." +
			suggestion(testersOf(root, folders), pattern) + seeContributing)
	}

	elsewhere := slices.DeleteFunc(packagesWithTest(root, pattern), func(folder string) bool {
		return slices.Contains(folders, folder)
	})
	return fmt.Errorf("FAIL: no test matches RUN='%s'.%s%s", pattern, suggestion(elsewhere, pattern), seeContributing)
}

// suggestion returns a sentence that suggests a command to test folders, or "" if there are none.
func suggestion(folders []string, pattern string) string {
	if len(folders) == 0 {
		return ""
	}
	command := "make test PKG='./" + strings.Join(folders, " ./") + "'"
	if pattern != "" {
		command += " RUN='" + pattern + "'"
	}
	return " Try:\n  " + command
}

// testersOf guesses where packages without tests are tested: in the nearest parent directory that
// has tests, and in the integration package named after that parent. For
// controller/keep/internal/keeptest, it returns controller/keep and test/integration/keep.
func testersOf(root string, folders []string) (testers []string) {
	for _, folder := range folders {
		parent := path.Dir(folder)
		for parent != "." && !hasTests(root, parent) {
			parent = path.Dir(parent)
		}
		if parent == "." {
			continue
		}

		for _, tester := range []string{parent, path.Join("test/integration", path.Base(parent))} {
			if hasTests(root, tester) && !slices.Contains(testers, tester) {
				testers = append(testers, tester)
			}
		}
	}
	return testers
}

// hasTests reports whether a directory below root contains a test file.
func hasTests(root, folder string) bool {
	tests, _ := fs.Glob(os.DirFS(filepath.Join(root, folder)), "*_test.go") // in doubt, go test decides
	return len(tests) > 0
}

// testFunction captures the name of a function that go test -run can select.
var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Example|Fuzz)\w*)\(`)

// packagesWithTest returns the packages containing a test that matches a go test -run pattern.
func packagesWithTest(root, pattern string) (folders []string) {
	topLevel, _, _ := strings.Cut(pattern, "/")
	selected, err := regexp.Compile(topLevel)
	if err != nil {
		return nil
	}
	isSelected := func(match [][]byte) bool { return selected.Match(match[1]) }

	// The result is only a hint, so skip anything unreadable.
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil
		case entry.IsDir() && name != "." && isIgnored(entry.Name()):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go") && !slices.Contains(folders, path.Dir(name)):
			code, _ := os.ReadFile(filepath.Join(root, name))
			if slices.ContainsFunc(testFunction.FindAllSubmatch(code, -1), isSelected) {
				folders = append(folders, path.Dir(name))
			}
		}
		return nil
	})
	return folders
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// TestPlansAreComplete checks that the plans contain each package with tests.
func TestPlansAreComplete(t *testing.T) {
	onlyInFull := []string{"test/apiserver/program", "test/bench", "test/bench/failures", "test/bench/manager", "test/bench/stock",
		"test/bench/programs/operator", "examples/tracing", "test/apiparity/released"}
	seen := map[string]bool{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "testdata" || d.Name() == "bin" || strings.HasPrefix(d.Name(), ".") && name != ".") {
			return fs.SkipDir
		}
		folder := path.Dir(name)
		if !strings.HasSuffix(name, "_test.go") || seen[folder] {
			return nil
		}
		seen[folder] = true
		module, err := moduleFolder(root, folder)
		if err != nil {
			return err
		}
		in := func(plan []step) bool {
			return slices.ContainsFunc(plan, func(s step) bool { return s.dir == module && s.covers(folder) })
		}
		if !in(fullPlan) {
			t.Errorf("make test-all does not test %s", folder)
		}
		if !in(longPlan) && (!in(shortPlan) || hasLongForm(t, folder)) {
			t.Errorf("CI does not run all tests of %s: add it to longPlan", folder)
		}
		if listed := slices.Contains(onlyInFull, folder); in(shortPlan) == listed {
			t.Errorf("%s is in make test: %v, in the list of packages that are not: %v", folder, in(shortPlan), listed)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(seen) < 60 {
		t.Errorf("only %d packages with tests were found", len(seen))
	}
}

// hasLongForm reports whether the tests in a folder do more without -short.
func hasLongForm(t *testing.T, folder string) bool {
	names, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(names, func(name string) bool {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`testing\.Short\(\)|fault\.Explore\(`).Match(text)
	})
}

func TestSelectSteps(t *testing.T) {
	for _, c := range []struct{ pattern, dir, pkg, flag string }{
		{"./cache", ".", "./cache", ""},
		{"client/...", ".", "./client/...", ""},
		{"./test/cache/", "test", "./cache", ""},
		{"./test/apiserver/program", "test/apiserver", "./program", ""},
		{".", ".", "./", ""},
		{"./compat", "compat", "./", ""},
	} {
		steps, err := selectSteps(shortPlan, root, []string{c.pattern})
		if err != nil {
			t.Errorf("%s: %v", c.pattern, err)
			continue
		}
		s := steps[0]
		if s.dir != c.dir || !slices.Equal(s.packages, []string{c.pkg}) || (c.flag != "") != slices.Contains(s.flags, "-race") {
			t.Errorf("%s: go test %v %v in %s", c.pattern, s.flags, s.packages, s.dir)
		}
	}
	for _, pattern := range []string{"./nowhere", "../outside", "/tmp"} {
		if _, err := selectSteps(shortPlan, root, []string{pattern}); err == nil {
			t.Errorf("%s was accepted", pattern)
		}
	}
}

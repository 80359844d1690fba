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

// foldersWithTests returns the folders with test files, in all modules. It shares no code with the plan.
func foldersWithTests(t *testing.T) (folders []string) {
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "testdata" || d.Name() == "bin" || strings.HasPrefix(d.Name(), ".") && name != ".") {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, "_test.go") && !slices.Contains(folders, path.Dir(name)) {
			folders = append(folders, path.Dir(name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(folders) < 60 {
		t.Errorf("only %d packages with tests were found", len(folders))
	}
	return folders
}

// runsOf returns how often a whole run tests each folder.
func runsOf(t *testing.T, m mode) map[string]int {
	steps, err := plan(root, m, nil)
	if err != nil {
		t.Fatal(err)
	}
	runs := map[string]int{}
	for _, s := range steps {
		for _, p := range s.packages {
			runs[path.Join(s.dir, p)]++
		}
	}
	return runs
}

// TestCIRunsEachPackageOnce checks that CI runs each package with tests, in its long form if it has one.
func TestCIRunsEachPackageOnce(t *testing.T) {
	exceptions := map[string]int{
		"test/bench/stock":            0, // make test-stock runs it
		"test/bench/behaviour":        2, // on both libraries
		"test/apiserver/storage/file": 2, // in full, and with the race detector
		"cache":                       2, // the same
		"manager/shards":              2,
		"test/fault":                  2,
	}
	soaked := []string{"examples/greeter", "examples/operator/test/e2e"} // make soak-faults runs their long form
	first, long, full := runsOf(t, beforeLongMode), runsOf(t, longMode), runsOf(t, fullMode)
	for _, folder := range foldersWithTests(t) {
		want, excepted := exceptions[folder]
		if !excepted {
			want = 1
		}
		if got := first[folder] + long[folder]; got != want {
			t.Errorf("CI runs the tests of %s %d times, want %d: see table.go", folder, got, want)
		}
		if long[folder] == 0 && hasLongForm(t, folder) && !slices.Contains(soaked, folder) {
			t.Errorf("CI does not run the long form of %s: its group in table.go needs inLong", folder)
		}
		if full[folder] == 0 {
			t.Errorf("make test-all does not test %s", folder)
		}
	}
}

func TestCIRunsAllSteps(t *testing.T) {
	for script, want := range map[string][]string{
		".ci/run":  {"apiserver", "test", "lint", "test-gate", "test-stock"},
		".ci/full": {"test", "test-stock", "lint", "vet-etcd", "test-long"},
	} {
		if got := found(t, script, `^\s*step make (\S+)`); !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", script, got, want)
		}
	}
}

// TestShortModeHasTheCore checks that make test has the root module, and the layers, the example and a new project on a real server.
func TestShortModeHasTheCore(t *testing.T) {
	core := regexp.MustCompile(`^(cache|client|cluster|controller|internal|manager|webhook|examples/(operator|replicaset))\b|` +
		`^test/integration/(cache|client|controller|examples|keep|manager|replicaset|webhook)$|/scaffold$`)
	short := runsOf(t, shortMode)
	for _, folder := range foldersWithTests(t) {
		if core.MatchString(folder) && short[folder] == 0 {
			t.Errorf("make test leaves out %s", folder)
		}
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

func TestPlanOfNamedPackages(t *testing.T) {
	for _, c := range []struct {
		mode          mode
		pattern, want string
	}{
		{shortMode, "./cache", ". ./cache;"},
		{shortMode, "client/log/...", ". ./client/log ./client/log/zap;"},
		{shortMode, "./test/integration/cache", "test ./integration/cache;"},
		{shortMode, "./test/integration/cache/", "test ./integration/cache;"},
		{shortMode, "./test/integration/webhook/...", "test ./integration/webhook;"},
		{shortMode, "./test/apiserver/program", "test/apiserver ./program;"},
		{shortMode, "./test/bench/behaviour", "test/bench -mod=mod -modfile=../../bin/ours.mod ./behaviour;"},
		{shortMode, ".", ". ./;"},
		{shortMode, "./cmd/wherry", "cmd/wherry ./;"},
		{shortMode, "./compat", "compat ./;"},
		{beforeLongMode, "./cache", ". ./cache;"},
		{longMode, "./test/integration/manager", "test -race ./integration/manager;"},
		{longMode, "./test/integration/keep", "test ./integration/keep;"},
		{longMode, "./test/fault", "test ./fault;test -short -race ./fault;"},
		{longMode, "./test/integration/client", "test ./integration/client;"},
		{fullMode, "./test/integration/client", "test -race ./integration/client;"},
	} {
		steps, err := plan(root, c.mode, []string{c.pattern})
		if err != nil {
			t.Errorf("%s: %v", c.pattern, err)
			continue
		}
		got := ""
		for _, s := range steps {
			flags := slices.DeleteFunc(s.flags, func(f string) bool { return strings.HasPrefix(f, "-vet=") })
			got += strings.Join(slices.Concat([]string{s.dir}, flags, s.packages), " ") + ";"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.pattern, got, c.want)
		}
	}
	for _, pattern := range []string{"./nowhere", "../outside", "/tmp", "./docs", "./test/release/testdata/memo/cmd"} {
		if _, err := plan(root, shortMode, []string{pattern}); err == nil {
			t.Errorf("%s was accepted", pattern)
		}
	}
}

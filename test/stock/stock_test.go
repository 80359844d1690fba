// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/failure"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// readTestSources returns the concatenated test files of each package that may start a server.
// The keys are relative to the folder test, like the dir of a suite.
func readTestSources(t *testing.T) map[string]string {
	sources := map[string]string{}
	for _, pattern := range []string{
		"*/*_test.go", "integration/*/*_test.go", "integration/*/*/*_test.go", "bench/stock/*_test.go", "bench/objects/*_test.go",
		storageCommand + "/*_test.go",
	} {
		files, err := filepath.Glob(filepath.Join("..", pattern))
		harness.Must(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			harness.Must(t, err)
			dir := path.Dir(strings.TrimPrefix(filepath.ToSlash(file), "../"))
			sources[dir] += string(text)
		}
	}
	delete(sources, "stock") // this file contains the text that TestPlanIsComplete looks for
	return sources
}

// Each package that starts a server must run on stock servers or have a reason not to. Each omitted
// test must exist.
func TestPlanIsComplete(t *testing.T) {
	testDir := os.DirFS("..")
	sources := readTestSources(t)
	all, err := allSuites(testDir)
	harness.Must(t, err)

	for dir, source := range sources {
		planned := slices.ContainsFunc(all, func(s suite) bool { return s.dir == dir }) ||
			slices.ContainsFunc(omittedSuites, func(o omission) bool { return o.name == dir })
		if strings.Contains(source, "&envtest.Environment{") && !planned {
			t.Errorf("test/%s starts a server: add it to suites or omittedSuites", dir)
		}
	}

	for _, s := range all {
		if sources[s.dir] == "" {
			t.Errorf("test/%s has no tests", s.dir)
		}
		for _, o := range s.omitted {
			topLevel, _, _ := strings.Cut(o.name, "/")
			if !strings.Contains(sources[s.dir], "func "+topLevel+"(") {
				t.Errorf("test/%s has no %s to leave out", s.dir, topLevel)
			}
		}
	}
}

// A suite runs on every release, unless the plan limits it to the oldest and PKG does not name it.
func TestReleasesOfSuites(t *testing.T) {
	testDir := fstest.MapFS{}
	for _, name := range []string{"client", "cluster", "keep", "new", "webhook"} {
		testDir["integration/"+name+"/main_test.go"] = &fstest.MapFile{}
	}
	both, oldest := []int{34, 29}, []int{29} // minor versions of Kubernetes

	for _, test := range []struct {
		pkg, dir string
		want     []int
	}{
		// Without PKG.
		{dir: "bench/stock", want: both},
		{dir: "integration/cache", want: both},
		{dir: "integration/client", want: both},
		{dir: "integration/keep", want: both},
		{dir: "integration/webhook", want: oldest},
		{dir: "integration/new", want: both}, // unknown to the plan
		{dir: "integration/manager", want: oldest},
		{dir: "integration/cluster", want: nil}, // in omittedSuites
		{dir: storageCommand, want: oldest},

		// With PKG, where "integration/" is optional.
		{pkg: "./test/...", dir: "integration/manager", want: both},
		{pkg: "./test/integration/manager", dir: "integration/manager", want: both},
		{pkg: "./test/manager/", dir: "integration/manager", want: both},
		{pkg: "./test/manager", dir: "integration/cache", want: nil},
		{pkg: "./cmd/wherry/internal/storage", dir: storageCommand, want: both},
	} {
		selected, err := selectSuites(testDir, strings.Fields(test.pkg))
		harness.Must(t, err)

		var got []int
		for _, s := range selected {
			for _, r := range s.runsOn([]release{{minor: 34}, {minor: 29}}) {
				if s.dir == test.dir {
					got = append(got, r.minor)
				}
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("PKG=%s: %s runs on %v, want %v", test.pkg, test.dir, got, test.want)
		}
	}

	if _, err := selectSuites(testDir, []string{"./test/cluster"}); err == nil {
		t.Error("a package that cannot run on a stock server was accepted")
	}
}

// Without WHERRY_STOCK, the tests of wherry migrate-storage would pass on the embedded server instead.
func TestReleaseNamesItsFolder(t *testing.T) {
	const want = "WHERRY_STOCK=/stock/1.29"

	environment := release{folder: "/stock/1.29"}.environment()

	if !slices.Contains(environment, want) {
		t.Errorf("environment = %q, want it to contain %q", environment, want)
	}
}

// The error names the missing program, and says how to get it.
func TestMissingProgramsAreExplained(t *testing.T) {
	empty := t.TempDir()
	for _, name := range []string{"PATH", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, empty)
	}

	for _, test := range []struct{ folder, wantMissing string }{
		{folder: "", wantMissing: `"micromamba"`},
		{folder: empty, wantMissing: filepath.Join(empty, "etcd")},
	} {
		t.Setenv(envFolders, test.folder)

		_, err := findReleases(t.Context(), t.TempDir())

		what := "error with " + envFolders + "=" + test.folder
		expect.Contains(t, what, fmt.Sprint(err), test.wantMissing)
		expect.Contains(t, what, fmt.Sprint(err), installAdvice)
	}
}

// The summary shows a failed subtest with its message, and a quoted command that repeats it.
func TestFailedTestIsNamed(t *testing.T) {
	failedJob := job{suite: suite{dir: "integration/cache"}, release: release{folder: "/my tools"}}
	r := result{job: failedJob, output: `=== RUN   TestA
=== RUN   TestA/one
    a_test.go:7: got 1, want 2
--- FAIL: TestA (0.00s)
    --- FAIL: TestA/one (0.00s)
=== RUN   TestB
--- PASS: TestB (0.00s)
FAIL
`}

	want := `1 failed: TestA
  TestA/one: a_test.go:7: got 1, want 2
      make test-stock WHERRY_STOCK='/my tools' PKG=./test/integration/cache RUN='^TestA$/^one$'
`
	if got := failure.Summary(r.failures(t.Context())); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// A test can be omitted always, before a minor version of Kubernetes, or from one on.
func TestOmissionsDependOnTheVersion(t *testing.T) {
	s := suite{omitted: []omission{{name: "always"}, {name: "new", before: 34}, {name: "old", since: 38}}}
	for minor, want := range map[int][]string{
		33: {"always", "new"},
		34: {"always"},
		37: {"always"},
		38: {"always", "old"},
	} {
		var got []string
		for _, o := range s.omissions(minor) {
			got = append(got, o.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("1.%d leaves out %q, want %q", minor, got, want)
		}
	}
}

// A test that passes only as the parent of the selected subtest must not make the run succeed.
func TestParentsAloneDoNotCount(t *testing.T) {
	const parent = "--- PASS: TestA (0.00s)\n"
	for name, tc := range map[string]struct {
		output string
		want   int
	}{
		"passed subtest":   {output: parent + "    --- PASS: TestA/b (0.00s)\n", want: 2},
		"skipped subtest":  {output: parent + "    --- SKIP: TestA/b (0.00s)\n", want: 0},
		"misspelt subtest": {output: parent + "testing: warning: no tests to run\n", want: 0},
	} {
		if got := (result{output: tc.output}).countPassed(); got != tc.want {
			t.Errorf("%s: got %d passed tests, want %d", name, got, tc.want)
		}
	}
}

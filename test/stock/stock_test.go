// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/test/internal/failure"
)

// TestPlanIsComplete checks that each package that starts a server runs or has a reason not to, and that omitted tests exist.
func TestPlanIsComplete(t *testing.T) {
	test := os.DirFS("..")
	sources := map[string]string{}
	for _, pattern := range []string{"*/*_test.go", "integration/*/*_test.go", "integration/*/*/*_test.go", "bench/stock/*_test.go"} {
		files, err := fs.Glob(test, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := fs.ReadFile(test, file)
			if err != nil {
				t.Fatal(err)
			}
			sources[path.Dir(file)] += string(text)
		}
	}
	delete(sources, "stock")
	all, err := allSuites(test)
	if err != nil {
		t.Fatal(err)
	}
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
			if test, _, _ := strings.Cut(o.name, "/"); !strings.Contains(sources[s.dir], "func "+test+"(") {
				t.Errorf("test/%s has no %s to leave out", s.dir, test)
			}
		}
	}
}

func TestReleasesOfSuites(t *testing.T) {
	test := fstest.MapFS{}
	for _, name := range []string{"client", "cluster", "keep", "new", "webhook"} {
		test["integration/"+name+"/main_test.go"] = &fstest.MapFile{}
	}
	for _, c := range []struct {
		named, dir string
		want       []int
	}{
		{"", "bench/stock", []int{34, 29}},
		{"", "integration/cache", []int{34, 29}},
		{"", "integration/client", []int{34, 29}},
		{"", "integration/keep", []int{34, 29}},
		{"", "integration/webhook", []int{29}},
		{"", "integration/new", []int{34, 29}},
		{"", "integration/manager", []int{29}},
		{"", "integration/cluster", nil},
		{"./test/...", "integration/manager", []int{34, 29}},
		{"./test/integration/manager", "integration/manager", []int{34, 29}},
		{"./test/manager/", "integration/manager", []int{34, 29}},
		{"./test/manager", "integration/cache", nil},
	} {
		selected, err := selectSuites(test, strings.Fields(c.named))
		if err != nil {
			t.Fatal(err)
		}
		var got []int
		for _, s := range selected {
			for _, r := range s.runsOn([]release{{minor: 34}, {minor: 29}}) {
				if s.dir == c.dir {
					got = append(got, r.minor)
				}
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("PKG=%s: %s runs on %v, want %v", c.named, c.dir, got, c.want)
		}
	}
	if _, err := selectSuites(test, []string{"./test/cluster"}); err == nil {
		t.Error("a package that cannot run on a stock server was accepted")
	}
}

func TestMissingProgramsAreExplained(t *testing.T) {
	empty := t.TempDir()
	for _, name := range []string{"PATH", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, empty)
	}
	for folder, want := range map[string]string{"": `"micromamba"`, empty: filepath.Join(empty, "etcd")} {
		t.Setenv(envFolders, folder)
		_, err := findReleases(t.Context(), t.TempDir())
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), howToGet) {
			t.Errorf("%s=%s: %v; want %s and how to get the programs", envFolders, folder, err, want)
		}
	}
}

func TestFailedTestIsNamed(t *testing.T) {
	r := result{job: job{suite: suite{dir: "integration/cache"}, release: release{folder: "/my tools"}}, output: `=== RUN   TestA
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

func TestOmissionsDependOnTheVersion(t *testing.T) {
	s := suite{omitted: []omission{{name: "always"}, {name: "new", before: 34}, {name: "old", since: 38}}}
	for minor, want := range map[int][]string{33: {"always", "new"}, 34: {"always"}, 37: {"always"}, 38: {"always", "old"}} {
		var got []string
		for _, o := range s.omissions(minor) {
			got = append(got, o.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("1.%d leaves out %q, want %q", minor, got, want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// TestRunsWithoutATestAreNoticed covers each way in which go test succeeds without having run the
// test that was asked for.
func TestRunsWithoutATestAreNoticed(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "m/go.mod"), "module "+modulePath+"/m\n")
	write(t, filepath.Join(dir, "m/bare/a.go"), `package a; func init() { panic("broken") }`)
	write(t, filepath.Join(dir, "m/tested/b_test.go"),
		`package b; import "testing"; func TestB(t *testing.T) { t.Run("case", func(*testing.T) {}) }`)

	for name, test := range map[string]struct {
		packages, pattern string
		wantTested        int
	}{
		"no test files":       {packages: "./bare", wantTested: 0},
		"unknown test":        {packages: "./tested", pattern: "TestC", wantTested: 0},
		"unknown subtest":     {packages: "./tested", pattern: "TestB/misspelt", wantTested: 0},
		"existing subtest":    {packages: "./tested", pattern: "TestB/case", wantTested: 1},
		"one of two packages": {packages: "./bare ./tested", wantTested: 1},
	} {
		r := newReport(io.Discard, false)
		jobs := jobsOf(dir, []step{{dir: "m", flags: []string{"-vet=off"}, packages: strings.Fields(test.packages)}})

		runner := &pool{root: dir, pattern: test.pattern, report: r}
		must(t, runner.run(t.Context(), jobs))

		expect.Equal(t, name+": tested packages", r.tested, test.wantTested)
	}
}

// Brackets in the path of the checkout must not be read as a glob pattern.
func TestTheNameOfTheCloneIsNoPattern(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wherry [old]")
	write(t, filepath.Join(dir, "a/a_test.go"), "package a")
	if !hasTests(dir, "a") {
		t.Errorf("found no tests in %s/a", dir)
	}
}

// If PKG and RUN select no test, the error suggests a command that does.
func TestErrorSaysWhereTheTestsAre(t *testing.T) {
	for name, test := range map[string]struct{ pkg, pattern, want string }{
		"tests in the parent": {
			pkg:  "./cache/cacheapi",
			want: "no tests of its own. Try:\n  make test PKG='./cache ./test/integration/cache'\n",
		},
		"tests two levels up": {
			pkg:  "./controller/keep/internal/keeptest",
			want: "make test PKG='./controller/keep ./test/integration/keep'\n",
		},
		"test in another package": {
			pkg: "./controller/keep/...", pattern: "TestCacheIsBehind",
			want: "make test PKG='./test/integration/keep' RUN='TestCacheIsBehind'\n",
		},
		"nothing to suggest": {
			pkg: "./cache", pattern: "TestThatDoesNotExist",
			want: "no test matches RUN='TestThatDoesNotExist'.\n\"Find the package\"",
		},
	} {
		steps, err := plan(root, shortMode, []string{test.pkg})
		must(t, err)

		message := nothingRan(root, steps, test.pattern).Error()

		expect.Contains(t, name, message, test.want)
	}
}

// Building the API server takes minutes, so only packages that start it may ask for it.
func TestWhichPackagesNeedTheServer(t *testing.T) {
	for pkg, want := range map[string]bool{
		"./cache":                         false,
		"./test/repository":               false,
		"./test/apiserver/internal/nodes": false,
		"./test/integration/keep":         true,
		"./examples/greeter":              true,
	} {
		steps, err := plan(root, shortMode, []string{pkg})
		must(t, err)
		if got := steps[0].needsServer(t.Context(), root); got != want {
			t.Errorf("%s: got %t, want %t", pkg, got, want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// TestJobsCoverThePlan checks that dividing the steps loses no package, and that the lists in
// table.go and stock.go name packages with tests.
func TestJobsCoverThePlan(t *testing.T) {
	steps, err := plan(root, fullMode, nil)
	must(t, err)

	jobs := jobsOf(root, steps)

	gotRuns := map[string]int{} // by package directory
	for _, j := range jobs {
		for _, pkg := range j.packages {
			gotRuns[path.Join(j.dir, pkg)]++
		}
	}
	expect.Equal(t, "runs of each package", gotRuns, runsOf(t, fullMode))

	if jobs[0].packageDir != slowest[0] {
		t.Errorf("%s starts first, want %s", jobs[0].title(), slowest[0])
	}

	tested := foldersWithTests(t)
	for _, folder := range slices.Concat(slowest, onlyOnOldest, slices.Concat(exclusive...)) {
		if !slices.Contains(tested, folder) {
			t.Errorf("a list names %s, which has no tests", folder)
		}
	}
}

// nextJob picks the first waiting job that conflicts with no running one, if the pool has room. The
// jobs are those of the real table, in which the root module's packages share a job.
func TestNextJob(t *testing.T) {
	const none = -1
	steps, err := plan(root, longMode, nil)
	must(t, err)
	jobs := map[string]*job{}
	for _, j := range jobsOf(root, steps) {
		jobs[j.title()] = j
	}
	release, ship, keep := jobs["./test/release"], jobs["./test/integration/ship"], jobs["./test/integration/keep"]
	rootModule, simulated := jobs["the root module, with the race detector"], jobs["./cache and ./manager/shards"]

	for name, test := range map[string]struct {
		waiting, running []*job
		want             int // index in waiting
	}{
		"no conflict":                  {waiting: []*job{release, ship}, running: []*job{keep}, want: 0},
		"skips a conflict":             {waiting: []*job{ship, keep}, running: []*job{release}, want: 1},
		"the root module waits":        {waiting: []*job{rootModule}, running: []*job{release}, want: none},
		"the root module is awaited":   {waiting: []*job{ship}, running: []*job{rootModule}, want: none},
		"another job of the same root": {waiting: []*job{simulated}, running: []*job{rootModule}, want: 0},
		"full pool":                    {waiting: []*job{release}, running: slices.Repeat([]*job{keep}, jobsAtOnce), want: none},
	} {
		if got := nextJob(test.waiting, test.running); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

// TestFailureOfTheGoCommand checks that a job which reports no test at all does not pass.
func TestFailureOfTheGoCommand(t *testing.T) {
	r := newReport(io.Discard, false)
	r.stderr = io.Discard
	withInvalidFlag := &job{
		step:       step{dir: "test", flags: []string{"-mod=nonsense"}, packages: []string{"./suite"}},
		packageDir: "test/suite",
	}
	runner := &pool{root: root, report: r}

	err := runner.run(t.Context(), []*job{withInvalidFlag})
	if err == nil || !strings.Contains(err.Error(), "go test of ./test/suite") {
		t.Errorf("got %v, want the failure of go test", err)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"path"
	"slices"
	"strings"
	"testing"
)

// TestJobsCoverThePlan checks that dividing the steps loses no package, and that the lists in table.go name packages with tests.
func TestJobsCoverThePlan(t *testing.T) {
	steps, err := plan(root, fullMode, nil)
	must(t, err)
	jobs := jobsOf(root, steps)
	runs := runsOf(t, fullMode)
	for _, j := range jobs {
		for _, pkg := range j.packages {
			runs[path.Join(j.dir, pkg)]--
		}
	}
	for folder, missing := range runs {
		if missing != 0 {
			t.Errorf("the jobs lack %d runs of %s", missing, folder)
		}
	}
	if jobs[0].single != slowest[0] {
		t.Errorf("%s starts first, want %s", jobs[0].title(), slowest[0])
	}
	tested := foldersWithTests(t)
	for _, folder := range slices.Concat(slowest, slices.Concat(exclusive...)) {
		if !slices.Contains(tested, folder) {
			t.Errorf("table.go names %s, which has no tests", folder)
		}
	}
}

func TestNextJob(t *testing.T) {
	first, second, plain := &job{single: exclusive[0][0]}, &job{single: exclusive[0][1]}, &job{single: "plain"}
	for name, c := range map[string]struct {
		waiting, running []*job
		want             int
	}{
		"in order":                {[]*job{first, second}, []*job{plain}, 0},
		"past an exclusive job":   {[]*job{second, plain}, []*job{first}, 1},
		"only exclusive ones":     {[]*job{second}, []*job{first}, -1},
		"all places are occupied": {[]*job{first}, slices.Repeat([]*job{plain}, jobsAtOnce), -1},
	} {
		if got := nextJob(c.waiting, c.running); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// TestFailureOfTheGoCommand checks that a job which reports no test at all does not pass.
func TestFailureOfTheGoCommand(t *testing.T) {
	r := newReport(io.Discard, false)
	r.stderr = io.Discard
	j := &job{step: step{dir: "test", flags: []string{"-mod=nonsense"}, packages: []string{"./suite"}}, single: "test/suite"}
	err := (&pool{root: root, report: r}).run(t.Context(), []*job{j})
	if err == nil || !strings.Contains(err.Error(), "go test of ./test/suite") {
		t.Errorf("got %v, want the failure of go test", err)
	}
}

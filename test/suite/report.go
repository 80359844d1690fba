// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/progress"
)

// event is a line of the output of go test -json; see go doc test2json.
type event struct {
	Action     string
	Package    string
	ImportPath string // of a package that does not compile
	Test       string
	Output     string
}

// testID identifies a test or a subtest. Without Test, it identifies the package.
type testID struct{ Package, Test string }

// report prints the output of go test as without -json, and collects the failures.
type report struct {
	out      io.Writer
	stderr   io.Writer     // for go test itself
	silence  time.Duration // the time without output after which the suite prints what is running
	printed  time.Time     // the time of the last output
	all      bool
	output   map[testID][]string  // of tests that are still running
	running  map[testID]time.Time // start times
	failures []string             // the command for each failed test
	passed   int
	skipped  int
}

func newReport(out io.Writer, all bool) *report {
	return &report{out: out, stderr: os.Stderr, silence: 10 * time.Second, all: all, output: map[testID][]string{}, running: map[testID]time.Time{}}
}

// add processes an event of a step.
func (r *report) add(s step, e event) {
	id := testID{e.Package, e.Test}
	switch e.Action {
	case "start", "run":
		r.running[id] = time.Now()
	case "build-output":
		r.printf("%s", e.Output)
	case "output":
		if e.Test != "" {
			r.output[id] = append(r.output[id], e.Output)
		} else if e.Output != "PASS\n" {
			r.printf("%s", e.Output)
		}
	case "pass", "skip", "fail":
		r.end(s, id, e.Action)
	}
}

// end processes the result of a test or package.
func (r *report) end(s step, id testID, result string) {
	defer delete(r.running, id)
	defer delete(r.output, id)
	switch {
	case id.Test == "" && result == "fail":
		r.endPackage(s, id)
	case id.Test == "":
	case result == "pass":
		r.passed++
	case result == "skip":
		r.skipped++
		r.printOutput(id)
	default:
		r.printOutput(id)
		r.fail(s, id)
	}
}

// endPackage processes the end of a failed package. Tests that were running at a panic or timeout have no result of their own.
func (r *report) endPackage(s step, id testID) {
	tests := slices.SortedFunc(maps.Keys(r.running), func(a, b testID) int { return cmp.Compare(a.Test, b.Test) })
	for _, t := range tests {
		if t.Package == id.Package && t.Test != "" {
			r.end(s, t, "fail")
		}
	}
	named := func(command string) bool { return strings.Contains(command, "PKG="+s.folder(id.Package)+" ") }
	if !slices.ContainsFunc(r.failures, named) {
		r.fail(s, id)
	}
}

// fail records how to run a failed test alone.
func (r *report) fail(s step, id testID) {
	target := "test"
	if r.all {
		target = "test-all"
	}
	command := fmt.Sprintf("make %s PKG=%s ", target, s.folder(id.Package))
	if id.Test != "" {
		// The failed subtests were already recorded, and are more specific.
		for _, failed := range r.failures {
			if strings.HasPrefix(failed, command+"RUN='^"+id.Test+"$/") {
				return
			}
		}
		command += "RUN='^" + strings.ReplaceAll(id.Test, "/", "$/^") + "$'"
	}
	r.failures = append(r.failures, command)
}

func (r *report) printf(format string, args ...any) {
	fmt.Fprintf(r.out, format, args...)
	r.printed = time.Now()
}

// printOutput prints the output of a test, without the lines that only go test -v prints.
func (r *report) printOutput(id testID) {
	for _, line := range r.output[id] {
		if !strings.HasPrefix(line, "=== ") {
			r.printf("%s", line)
		}
	}
}

// printRunning prints what is running if there was no output for some time.
func (r *report) printRunning(s step) {
	var latest testID
	for id, since := range r.running {
		// The test that started last is the innermost one.
		if latest.Package == "" || since.After(r.running[latest]) {
			latest = id
		}
	}
	switch {
	case latest.Package == "":
		r.printf(progress.Prefix+"building the tests of %s\n", s.name)
	case latest.Test == "":
		r.printf(progress.Prefix+"running the tests of %s\n", s.folder(latest.Package))
	default:
		r.printf(progress.Prefix+"running %s of %s for %s\n", latest.Test, s.folder(latest.Package), time.Since(r.running[latest]).Round(time.Second))
	}
}

// summarize prints the result of the whole run, with the failures at the end.
func (r *report) summarize(took time.Duration) {
	r.printf("\n%d tests and cases passed, %d skipped, in %s.\n", r.passed, r.skipped, took.Round(time.Second))
	if len(r.failures) == 0 {
		return
	}
	r.printf("%d failed. To run each of them alone:\n", len(r.failures))
	for _, command := range r.failures {
		r.printf("  %s\n", strings.TrimSpace(command))
	}
}

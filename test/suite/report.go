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

	"github.com/wherry-dev/wherry/internal/shellword"
	"github.com/wherry-dev/wherry/test/internal/failure"
	"github.com/wherry-dev/wherry/test/internal/progress"
	"github.com/wherry-dev/wherry/test/internal/stock"
)

// event is a line of the output of go test -json; see go doc test2json.
type event struct {
	Action      string
	Package     string
	ImportPath  string // of a package that does not compile
	FailedBuild string // the ImportPath that has made a package fail
	Test        string
	Output      string

	job *job
}

// testID identifies a test or a subtest. Without Test, it identifies the package.
type testID struct {
	job           *job // two jobs may test one package
	Package, Test string
}

// fullName returns the name of a test after that of its package.
func (id testID) fullName() string { return id.Package + " " + id.Test }

// report prints the output of go test as without -json, and collects the failures.
type report struct {
	out         io.Writer
	stderr      io.Writer     // for go test itself
	silence     time.Duration // the time without output after which the suite prints what is running
	printed     time.Time     // the time of the last output
	all         bool
	root        string                     // of the repository
	command     string                     // the make command of this run
	events      map[testID][]failure.Event // of packages that are still running
	builds      map[testID]string          // what the compiler has said about a package
	output      map[testID][]string        // of tests that are still running
	running     map[testID]time.Time       // start times
	failures    []failure.Failure
	failed      map[*job]bool
	times       []timing
	cached      int      // packages whose earlier result was reused
	tested      int      // packages that have passed with at least one test
	passed      []string // the full names of tests
	skipped     []string
	skipReasons map[string]int // how many tests were skipped for each, unless they were printed
	omitTimes   bool           // leave out the table of times
}

func newReport(out io.Writer, all bool) *report {
	return &report{
		out: out, stderr: os.Stderr, silence: 10 * time.Second, printed: time.Now(), all: all, command: shortMode.command(""),
		events: map[testID][]failure.Event{}, builds: map[testID]string{},
		output: map[testID][]string{}, running: map[testID]time.Time{}, failed: map[*job]bool{},
		skipReasons: map[string]int{},
	}
}

// add processes an event of a job.
func (r *report) add(e event) {
	r.collect(e)

	id := testID{e.job, e.Package, e.Test}
	switch e.Action {
	case "start", "run":
		r.running[id] = time.Now()
	case "build-output":
		r.printf("%s", e.Output)
	case "output":
		if e.Test != "" {
			r.output[id] = append(r.output[id], e.Output)
		} else {
			r.addPackageOutput(id, e.Output)
		}
		if e.Test == "" && strings.Contains(e.Output, "\t(cached)") {
			r.cached++
		}
		// Counting tests would not do: with a misspelt name of a subtest, its parent still passes.
		if e.Test == "" && strings.HasPrefix(e.Output, "ok  \t") && !strings.Contains(e.Output, "[no tests to run]") {
			r.tested++
		}
	case "pass", "skip", "fail":
		r.end(id, e.Action)
	}
}

// addPackageOutput processes a line that a package prints outside its tests. It holds back routine
// log lines, such as those of a server that TestMain starts, and drops them if the package passes.
func (r *report) addPackageOutput(id testID, line string) {
	switch {
	case line == "PASS\n" || strings.HasSuffix(line, "[no test files]\n"):
	case strings.HasPrefix(line, `{"level":"info",`) && !id.job.isVerbose():
		r.output[id] = append(r.output[id], line)
	case strings.HasPrefix(line, "ok  \t"):
		r.printf("%s%s\n", strings.TrimSuffix(line, "\n"), id.job.onVersion())
	default:
		r.printOutput(id)
		delete(r.output, id)
		r.printf("%s", line)
	}
}

// end processes the result of a test or package.
func (r *report) end(id testID, result string) {
	defer delete(r.running, id)
	defer delete(r.output, id)
	switch {
	case id.Test == "" && result == "fail":
		r.endPackage(id)
	case id.Test == "":
	case result == "pass":
		r.passed = append(r.passed, id.fullName())
		if id.job.isVerbose() {
			r.printOutput(id)
		}
	case result == "skip":
		r.addSkip(id)
	default:
		r.printOutput(id)
	}
}

// endPackage processes the end of a failed package. Tests that were running at a panic or timeout have no result of their own.
func (r *report) endPackage(id testID) {
	r.failed[id.job] = true
	tests := slices.SortedFunc(maps.Keys(r.running), func(a, b testID) int { return cmp.Compare(a.Test, b.Test) })
	for _, t := range tests {
		if t.job == id.job && t.Package == id.Package && t.Test != "" {
			r.end(t, "fail")
		}
	}
}

// collect keeps the events of a package until it ends, and then notes its failures.
func (r *report) collect(e event) {
	pkg := testID{job: e.job, Package: e.Package}
	switch {
	case e.Package == "":
		r.builds[testID{job: e.job, Package: e.ImportPath}] += e.Output
	case e.Test != "" || e.Action == "output":
		r.events[pkg] = append(r.events[pkg], failure.Event{Action: e.Action, Test: e.Test, Output: e.Output})
	case e.Action == "fail":
		build := failure.Event{Action: "output", Output: r.builds[testID{job: e.job, Package: e.FailedBuild}]}
		t := failure.Transcript{Root: r.root, Package: e.job.folder(e.Package), Command: r.command, Events: append(r.events[pkg], build)}
		if e.job.server != nil {
			t.Command += " " + stock.EnvFolders + "=" + shellword.Quote(e.job.server.Folder)
		}
		r.failures = append(r.failures, t.Failures()...)
		delete(r.events, pkg)
	default:
		delete(r.events, pkg)
	}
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

// progress prints what is going on if there was no output for some time.
func (r *report) progress(text string) {
	if time.Since(r.printed) >= r.silence {
		r.printf("%s%s\n", progress.Prefix, text)
	}
}

// showProgressDuring runs work, which must not use the report, and meanwhile prints what describe
// returns as progress.
func (r *report) showProgressDuring(work func(), describe func() string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
			r.progress(describe())
		}
	}
}

// activity says what a job is doing.
func (r *report) activity(j *job) string {
	var latest testID
	for id, since := range r.running {
		// The test that started last is the innermost one.
		if id.job == j && (latest.job == nil || since.After(r.running[latest])) {
			latest = id
		}
	}
	switch {
	case latest.job == nil:
		return "building the tests of " + j.title()
	case latest.Test == "":
		return "running the tests of " + j.folder(latest.Package)
	}
	return fmt.Sprintf("running %s of %s for %s", latest.Test, j.folder(latest.Package), time.Since(r.running[latest]).Round(time.Second))
}

// printTimes prints the times of each job and of each step's compilation, the most expensive first.
func (r *report) printTimes() {
	slices.SortStableFunc(r.times, func(a, b timing) int { return cmp.Compare(b.cpu, a.cpu) })
	r.printf("\n%7s %7s\n", "wall, s", "CPU, s")
	for _, t := range r.times {
		r.printf("%7.0f %7.0f  %s\n", t.wall.Seconds(), t.cpu.Seconds(), t.what)
	}
}

// summarize prints the result of the whole run, with the failures at the end.
func (r *report) summarize(took time.Duration) {
	if !r.omitTimes {
		r.printTimes()
	}
	r.printSkips()
	r.printf("\n%d tests and cases passed, %d skipped, in %s.\n", len(r.passed), len(r.skipped), took.Round(time.Second))
	if r.cached > 0 {
		r.printf("Packages that were unchanged since they last passed: %d. To run them again: go clean -testcache\n", r.cached)
	}
	r.printf("%s", failure.Summary(r.failures))
}

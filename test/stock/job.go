// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/internal/shellword"
	"github.com/wherry-dev/wherry/test/internal/compiler"
	"github.com/wherry-dev/wherry/test/internal/failure"
)

const (
	// jobsAtOnce is how many jobs run in parallel. It can exceed the CPU count of a small machine,
	// because the tests mostly wait.
	jobsAtOnce = 4
	// progressInterval is how long the command stays silent before it prints its progress.
	progressInterval = 30 * time.Second
)

// build compiles the suite's test binary into workDir, and returns its path. The same binary is run
// against every Kubernetes version.
func (s suite) build(ctx context.Context, workDir string) (program string, err error) {
	fmt.Printf("building %s\n", s.name())
	program = filepath.Join(workDir, filepath.Base(s.dir)+".test")
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", program)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, os.Stdout, os.Stderr
	cmd.Env = compiler.WithFewerCollections(cmd.Environ())
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("build the tests of %s: %w\n  make test-stock PKG=./%[1]s", s.name(), err)
	}
	return program, nil
}

// job runs the tests of one package (a suite) on one version of kube-apiserver (a release).
type job struct {
	suite
	release
	program string // path of the test binary
	pattern string // as for go test -run
	kubectl string // the directory of the kubectl to test with, if the suite runs one
}

// result is the outcome of a job.
type result struct {
	job
	output string
	took   time.Duration
	err    error
}

// run runs the suite's tests, except those that are omitted on the job's release.
func (j job) run(ctx context.Context) result {
	cmd := exec.CommandContext(ctx, j.program, "-test.v", "-test.run="+j.pattern, "-test.skip="+j.skipPattern())
	cmd.Dir = j.dir
	cmd.Env = append(compiler.WithFewerCollections(os.Environ()), j.environment()...)
	cmd.WaitDelay = 10 * time.Second // for programs that a test has left running
	if j.runsTools {
		// Each of these tests starts a server of its own.
		cmd.Args = append(cmd.Args, "-test.parallel=4", "-test.timeout=40m")
		cmd.Env = append(cmd.Env, "PATH="+j.kubectl+string(os.PathListSeparator)+os.Getenv("PATH"))
	} else {
		cmd.Args = append(cmd.Args, "-test.parallel=12", "-test.timeout=15m", "-test.short")
	}

	start := time.Now()
	output, err := cmd.CombinedOutput()
	return result{job: j, output: string(output), took: time.Since(start).Round(time.Second), err: err}
}

// skipPattern returns the value of -test.skip that matches exactly the omitted tests.
func (j job) skipPattern() string {
	var skip []string
	for _, o := range j.omissions(j.minor) {
		skip = append(skip, failure.Pattern(o.name))
	}
	return strings.Join(skip, "|")
}

// noteworthy matches the lines that are shown even if a job passes: skipped tests with their
// reasons, and comparisons with controller-runtime.
var noteworthy = regexp.MustCompile(`(?m)^(.*_test\.go:\d+: .*\n)? *--- SKIP.*|^.* with controller-runtime$`)

// print prints the full output of a failed job or a summary of a passed one, followed by the
// omitted tests.
func (r result) print() {
	if r.err != nil {
		fmt.Printf("%sFAIL  1.%d  %s  %s: %v\n", r.output, r.minor, r.name(), r.took, r.err)
	} else {
		fmt.Printf("ok    1.%d  %s  %s\n", r.minor, r.name(), r.took)
		for _, lines := range noteworthy.FindAllString(r.output, -1) {
			fmt.Println(lines)
		}
	}

	for _, o := range r.omissions(r.minor) {
		fmt.Printf("    skipped: %s: %s\n", o.name, o.reason)
	}
}

// countPassed returns the number of passed tests. It returns zero if nothing really ran: go test
// reports a parent test as passed even if all its selected subtests were skipped or don't exist.
func (r result) countPassed() int {
	passed, skipped := r.testsWith("PASS"), r.testsWith("SKIP")
	if failure.OnlySkipped(passed, skipped) || strings.Contains(r.output, "testing: warning: no tests to run") {
		return 0
	}
	return len(passed)
}

// testsWith returns the names of the tests that have ended with this verdict.
func (r result) testsWith(verdict string) (names []string) {
	for _, match := range regexp.MustCompile("--- "+verdict+`: (\S+)`).FindAllStringSubmatch(r.output, -1) {
		names = append(names, match[1])
	}
	return names
}

// failures returns the failed tests of a failed job.
func (r result) failures(ctx context.Context) []failure.Failure {
	root, _ := filepath.Abs("..") // only used to find our own frames in a stack trace
	transcript := failure.Transcript{
		Root:    root,
		Package: "./" + r.name(),
		Command: "make test-stock " + envFolders + "=" + shellword.Quote(r.folder),
	}

	convert := exec.CommandContext(ctx, "go", "tool", "test2json")
	convert.Stdin = strings.NewReader(r.output)
	events, err := convert.Output()
	if err != nil {
		// Without events for single tests, report the output as a failure of the package.
		transcript.Events = []failure.Event{{Action: "output", Output: r.output}}
		return transcript.Failures()
	}

	for line := range strings.Lines(string(events)) {
		var e failure.Event
		if json.Unmarshal([]byte(line), &e) == nil {
			transcript.Events = append(transcript.Events, e)
		}
	}
	return transcript.Failures()
}

// runJobs runs the jobs and prints their results. It returns the number of passed tests, and the
// failures.
func runJobs(ctx context.Context, jobs []job) (passed int, failures []failure.Failure) {
	results := make(chan result)
	started, ended := 0, 0
	for ended < len(jobs) {
		// Start jobs until jobsAtOnce are running.
		for started < len(jobs) && started-ended < jobsAtOnce {
			next := jobs[started]
			go func() { results <- next.run(ctx) }()
			started++
		}

		select {
		case r := <-results:
			ended++
			r.print()
			passed += r.countPassed()
			if r.err != nil {
				failures = append(failures, r.failures(ctx)...)
			}
		case <-time.After(progressInterval):
			fmt.Printf("... %d of %d packages have finished\n", ended, len(jobs))
		}
	}
	return passed, failures
}

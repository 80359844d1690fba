// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"
)

// job is a call of go test for a part of a step.
type job struct {
	step
	// single is the folder of the job's only package with tests. It is empty for the root module, and for packages without tests.
	single string
	// inputs stands for what the tests use without go test noticing. If it is empty, no earlier result counts.
	inputs string
}

// jobsOf divides steps into jobs, the slowest first. Each package with tests gets a job, so that it has its own time and inputs.
// The root module is one job: its packages are quick, and go test knows all that they use.
func jobsOf(root string, steps []step) []*job {
	var jobs []*job
	for _, s := range steps {
		rest := s
		rest.packages = nil
		for _, pkg := range s.packages {
			folder := path.Join(s.dir, pkg)
			if s.dir == "." || !hasTests(root, folder) {
				rest.packages = append(rest.packages, pkg)
				continue
			}
			own := s
			own.packages = []string{pkg}
			jobs = append(jobs, &job{step: own, single: folder})
		}
		if len(rest.packages) > 0 {
			jobs = append(jobs, &job{step: rest})
		}
	}
	slices.SortStableFunc(jobs, func(a, b *job) int { return cmp.Compare(a.rank(), b.rank()) })
	return jobs
}

// rank is the job's place in the order of starts.
func (j *job) rank() int {
	folder := j.single
	if j.dir == "." {
		folder = "."
	}
	if i := slices.Index(slowest, folder); i >= 0 {
		return i
	}
	return len(slowest)
}

// excludes reports whether two jobs must not run beside each other.
func (j *job) excludes(other *job) bool {
	hasBoth := func(set []string) bool { return slices.Contains(set, j.single) && slices.Contains(set, other.single) }
	return slices.ContainsFunc(exclusive, hasBoth)
}

// title names the job in the report.
func (j *job) title() string {
	var title string
	switch {
	case j.single != "":
		title = "./" + j.single
	case j.dir == "." && slices.Equal(j.packages, simulations):
		title = strings.Join(j.packages, " and ")
	case j.dir == ".":
		title = "the root module"
	default:
		title = "packages without tests in ./" + j.dir
	}
	if slices.Contains(j.flags, "-short") {
		title += ", short form"
	}
	if slices.Contains(j.flags, "-race") {
		title += ", with the race detector"
	}
	return title
}

// args returns the arguments of the go command.
func (j *job) args(pattern string, all bool) []string {
	args := slices.Concat([]string{"test", "-json"}, j.flags)
	switch {
	case j.dir == ".":
	case j.inputs == "":
		args = append(args, "-count=1")
	default:
		args = withInputs(args, j.inputs)
	}
	if !all {
		args = append(args, "-short")
	}
	if pattern != "" {
		args = append(args, "-run", pattern)
	}
	return slices.Concat(args, j.packages, j.testFlags)
}

// withInputs makes go test reuse only results that had the same inputs. It has no flag for that, but the pattern of -skip is part of
// the key of its cache. No test has this name.
func withInputs(args []string, inputs string) []string {
	name := "^inputs-" + inputs + "$"
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-skip=") }); i >= 0 {
		args[i] += "|" + name
		return args
	}
	return append(args, "-skip="+name)
}

// outcome is how a job ended. Its times include linking, and the servers and other programs that the tests have run.
type outcome struct {
	job       *job
	wall, cpu time.Duration
	err       error
}

// run runs go test, and sends its events.
func (j *job) run(ctx context.Context, p *pool, events chan<- event) outcome {
	begun := time.Now()
	cmd := j.command(ctx, p.root, j.args(p.pattern, p.report.all))
	cmd.Stderr = p.report.stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return outcome{job: j, err: err}
	}
	if err := cmd.Start(); err != nil {
		return outcome{job: j, err: err}
	}
	j.readEvents(stdout, events)
	err = cmd.Wait()
	if err != nil {
		err = fmt.Errorf("go test of %s: %w", j.title(), err)
	}
	return outcome{job: j, wall: time.Since(begun), cpu: cpuTime(cmd), err: err}
}

// readEvents sends the events of go test -json until it ends.
func (j *job) readEvents(from io.Reader, events chan<- event) {
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			var e event
			if json.Unmarshal([]byte(line), &e) != nil {
				e = event{Action: "build-output", Output: line} // output of go test itself
			}
			e.job = j
			events <- e
		}
		if err != nil {
			return
		}
	}
}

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

	"github.com/wherry-dev/wherry/test/internal/stock"
)

// job is a single go test invocation for some of a step's packages. A step is a set of packages in
// one module that are tested with the same flags. Its dir is "." for the root module.
type job struct {
	step
	// packageDir is the directory of the job's only package. It is empty for a job that combines
	// packages: those of the root module, or those without tests.
	packageDir string
	// inputs is a fingerprint of the inputs that go test's cache does not track; see setInputs. If it
	// is empty, no cached result is used outside the root module.
	inputs string
	// server is the stock server to test on, or nil for the embedded one.
	server *stock.Server
}

// jobsOf divides steps into jobs, slowest first. Each package with tests gets its own job, so that
// it is timed separately. The exception is the root module, which is a single job
// because its packages are quick and go test tracks all of their inputs.
func jobsOf(root string, steps []step) []*job {
	var jobs []*job
	for _, s := range steps {
		combined := s
		combined.packages = nil
		for _, pkg := range s.packages {
			folder := path.Join(s.dir, pkg)
			if s.dir == "." || !hasTests(root, folder) {
				combined.packages = append(combined.packages, pkg)
				continue
			}
			separate := s
			separate.packages = []string{pkg}
			jobs = append(jobs, &job{step: separate, packageDir: folder})
		}
		if len(combined.packages) > 0 {
			jobs = append(jobs, &job{step: combined})
		}
	}

	slices.SortStableFunc(jobs, func(a, b *job) int { return cmp.Compare(a.rank(), b.rank()) })
	return jobs
}

// rank returns the job's position in the start order. Jobs that are not listed in slowest come
// last.
func (j *job) rank() int {
	if i := slices.IndexFunc(slowest, j.tests); i >= 0 {
		return i
	}
	return len(slowest)
}

// excludes reports whether two jobs must not run at the same time.
func (j *job) excludes(other *job) bool {
	return slices.ContainsFunc(exclusive, func(set []string) bool {
		return slices.ContainsFunc(set, j.tests) && slices.ContainsFunc(set, other.tests)
	})
}

// tests reports whether the job has the package in folder.
func (j *job) tests(folder string) bool {
	return slices.ContainsFunc(j.packages, func(pkg string) bool { return path.Join(j.dir, pkg) == folder })
}

// title names the job in the report.
func (j *job) title() string {
	var title string
	switch {
	case j.packageDir != "":
		title = "./" + j.packageDir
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
	return title + j.onVersion()
}

// onVersion returns a suffix that names the job's stock server, if it has one.
func (j *job) onVersion() string {
	if j.server == nil {
		return ""
	}
	return fmt.Sprintf(", on Kubernetes 1.%d", j.server.Minor)
}

// args returns the arguments for the go command. pattern is passed to -run, and all disables
// -short.
func (j *job) args(pattern string, all bool) []string {
	args := slices.Concat([]string{"test", "-json"}, j.flags)
	switch {
	case j.dir == ".":
		// In the root module, go test tracks all inputs by itself.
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

// withInputs adds the fingerprint inputs to go test's cache key, so that a cached result is reused
// only while the fingerprint is the same. There is no flag for this, but the -skip pattern is part
// of the key, so we skip a nonexistent test named after the fingerprint.
func withInputs(args []string, inputs string) []string {
	name := "^inputs-" + inputs + "$"
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-skip=") }); i >= 0 {
		args[i] += "|" + name // a second -skip would replace the first
		return args
	}
	return append(args, "-skip="+name)
}

// outcome describes how a job ended. Its times include linking, as well as any servers and other
// programs that the tests ran.
type outcome struct {
	job  *job
	took timing
	err  error
}

// run runs go test and forwards its events.
func (j *job) run(ctx context.Context, p *pool, events chan<- event) outcome {
	start := time.Now()
	cmd := j.command(ctx, p.root, j.args(p.pattern, p.report.all))
	if j.server != nil {
		cmd.Env = append(cmd.Env, j.server.Environment()...)
	}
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
	return outcome{job: j, took: timing{what: j.title(), wall: time.Since(start), cpu: cpuTime(cmd)}, err: err}
}

// readEvents parses the output of go test -json and forwards each event until the output ends.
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"
)

// A pool runs jobs, each a go test command, concurrently. The jobs send their events over a
// channel, so that only the goroutine that calls the pool's methods updates the report.
type pool struct {
	root    string // the repository's root directory
	pattern string // as for go test -run
	report  *report
}

// jobsAtOnce is how many jobs run in parallel. It can exceed the CPU count of a small machine,
// because tests often wait for servers.
var jobsAtOnce = max(4, runtime.GOMAXPROCS(0)/2)

// compile fills the build cache before the tests start. It compiles one step (a module's packages
// that share their flags) at a time, and shows progress meanwhile.
func (p *pool) compile(ctx context.Context, steps []step) {
	start := time.Now()
	for i, s := range steps {
		var begun packageCounter
		describe := func() string {
			text := fmt.Sprintf("compiling the tests in %s (step %d of %d): ", s.dir, i+1, len(steps))
			if n := begun.count.Load(); n > 0 {
				text += fmt.Sprintf("package %d, ", n)
			}
			return text + time.Since(start).Round(time.Second).String()
		}
		var took timing
		p.report.showProgressDuring(func() { took = s.compile(ctx, p.root, &begun) }, describe)
		p.report.times = append(p.report.times, took)
	}

	p.report.printf("Compiling took %s.\n", time.Since(start).Round(time.Second))
}

// run starts the jobs in order and passes their events to the report. Failed tests appear only in
// the report. run returns an error if it was interrupted, or if a go test command failed without
// any test failing.
func (p *pool) run(ctx context.Context, jobs []*job) error {
	events, outcomes := make(chan event), make(chan outcome)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	waiting := slices.Clone(jobs)
	var running []*job
	var errs []error
	for {
		// Start every job that can start before waiting for the running ones.
		next := nextJob(waiting, running)
		if next >= 0 && ctx.Err() == nil {
			j := waiting[next]
			waiting = slices.Delete(waiting, next, next+1)
			running = append(running, j)
			go func() { outcomes <- j.run(ctx, p, events) }()
			continue
		}

		if len(running) == 0 {
			break
		}
		select {
		case e := <-events:
			p.report.add(e)
		case ended := <-outcomes:
			running = slices.DeleteFunc(running, func(j *job) bool { return j == ended.job })
			p.report.times = append(p.report.times, ended.took)
			// The report already explains a job with failed tests.
			if !p.report.failed[ended.job] {
				errs = append(errs, ended.err)
			}
		case <-tick.C:
			p.report.progress(p.report.activity(running[0]))
		}
	}

	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return errors.Join(errs...)
}

// nextJob returns the index of the first waiting job that can start now, or -1.
func nextJob(waiting, running []*job) int {
	if len(running) >= jobsAtOnce {
		return -1
	}
	return slices.IndexFunc(waiting, func(j *job) bool {
		return !slices.ContainsFunc(running, j.excludes)
	})
}

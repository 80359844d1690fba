// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"github.com/wherry-dev/wherry/test/envtest/program"
	"github.com/wherry-dev/wherry/test/internal/progress"
)

func main() {
	all := flag.Bool("all", false, "run every test in full")
	long := flag.Bool("long", false, "run what the short form leaves out")
	run := flag.String("run", "", "run only the tests that match this `pattern`, as go test -run does")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	m := shortMode
	switch {
	case *all:
		m = fullMode
	case *long:
		m = longMode
	}
	if err := runSuite(ctx, m, *run, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// errFailed is returned if tests failed. The report has already printed them.
var errFailed = errors.New("FAIL")

func runSuite(ctx context.Context, m mode, pattern string, packages []string) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(root, "test", "suite", "main.go")); err != nil {
		return errors.New("run this in the folder test of a checkout, or use make test")
	}
	steps := m.plan
	if len(packages) > 0 {
		if steps, err = selectSteps(steps, root, packages); err != nil {
			return err
		}
	} else {
		fmt.Println(m.announcement, "The API server is built first if it is not there: 5 to 16 minutes more.")
	}
	out := progress.New(os.Stdout)
	defer out.Clear()
	server, err := program.Find(ctx, out)
	if err != nil {
		return err
	}
	if err := os.Setenv(program.Env, server); err != nil {
		return err
	}
	begun := time.Now()
	r := newReport(out, m.all)
	if out.Terminal() {
		r.silence, r.stderr = 0, out
	}
	for _, s := range steps {
		s.flags = append([]string{"-vet=" + m.vet}, s.flags...)
		if err := s.run(ctx, root, pattern, r); err != nil {
			return err
		}
	}
	r.summarize(time.Since(begun))
	if len(r.failures) > 0 {
		return errFailed
	}
	return nil
}

// mode is a way to run the suite.
type mode struct {
	plan         []step
	all          bool   // without -short
	vet          string // the value of go test -vet
	announcement string // what a whole run does and how long it takes
}

var (
	shortMode = mode{shortPlan, false, "off", "Running the short form of the tests: 5 to 16 minutes on 2 cores; make test-all runs everything."}
	// CI vets in make lint.
	longMode = mode{longPlan, true, "off", "Running what make test leaves out: 15 minutes or more on 2 cores."}
	fullMode = mode{fullPlan, true, "all", "Running every test in full: 20 minutes or more on 2 cores."}
)

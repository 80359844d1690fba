// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command stock implements make test-stock. It runs the short integration tests, the scenarios of
// test/bench/stock and those of wherry migrate-storage on unmodified ("stock") kube-apiserver and
// etcd binaries.
//
// WHERRY_STOCK names the directories with those binaries, separated as in PATH. If it is unset, the
// command installs the tested versions with micromamba, and fails unless one of them runs on etcd
// 3.6 or later. From Kubernetes 1.34 on, an etcd that is too old for streaming lists is replaced by
// one built from source.
//
// The tests of integration/ship run in full, with the kubectl in the server's directory or else with
// that of the server's version from conda-forge.
//
// Packages that barely depend on the server's version run only on the oldest one, unless they are
// named as arguments (./test/... names all of them). plan.go lists these packages and the omitted
// tests.
//
//	go run ./stock [-oldest] [-run pattern] [./test/integration/cache ...]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/internal/failure"
)

func main() {
	pattern := flag.String("run", "", "run only the tests that match this `pattern`, as go test -run does")
	oldest := flag.Bool("oldest", false, "without "+envFolders+", test only the oldest version")
	flag.Parse()
	if *oldest {
		testedVersions = testedVersions[:1]
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *pattern, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run builds the tests of the packages, and runs those that match pattern on each release.
func run(ctx context.Context, pattern string, packages []string) (err error) {
	if _, err := os.Stat("stock/main.go"); err != nil {
		return errors.New("run this in the test directory of a checkout, or use make test-stock")
	}
	selected, err := selectSuites(os.DirFS("."), packages)
	if err != nil {
		return err
	}

	workDir, err := os.MkdirTemp("", "wherry-stock-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workDir)) }()

	start := time.Now()
	releases, err := findReleases(ctx, workDir)
	if err != nil {
		return err
	}
	if len(packages) == 0 {
		for _, o := range omittedSuites {
			fmt.Printf("skipped: test/%s: %s\n", o.name, o.reason)
		}
	}

	var jobs []job
	for _, s := range selected {
		program, err := s.build(ctx, workDir)
		if err != nil {
			return err
		}
		for _, r := range s.runsOn(releases) {
			jobs = append(jobs, job{suite: s, release: r, program: program, pattern: pattern, kubectl: r.folder})
		}
	}

	passed, failures := runJobs(ctx, jobs)
	fmt.Printf("\n%d tests and cases passed in %s.\n", passed, time.Since(start).Round(time.Second))
	switch {
	case ctx.Err() != nil:
		return errors.New(failure.Summary(failures) + "interrupted")
	case len(failures) > 0:
		return errors.New(strings.TrimSpace(failure.Summary(failures)))
	case passed == 0:
		return fmt.Errorf("no test for a stock server matches %q, or each one was skipped", pattern)
	}
	return nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command stock is what make test-stock runs: the short integration tests and the scenarios of test/bench/stock, on real
// kube-apiserver and etcd programs. It takes them from the folder in WHERRY_STOCK, or from several folders that are separated as in
// PATH. Without that variable it installs the tested versions with micromamba. From Kubernetes 1.34 on, an etcd that is too old
// for streamed lists is replaced by one that is built from source. Without WHERRY_STOCK, it fails unless one version
// runs on etcd 3.6 or later.
//
// Packages that test little of the wire run only on the oldest version, unless they are named. ./test/... names all.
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

func run(ctx context.Context, pattern string, packages []string) (err error) {
	if _, err := os.Stat("stock/main.go"); err != nil {
		return errors.New("run this in the test directory of a checkout, or use make test-stock")
	}
	selected, err := selectSuites(os.DirFS("."), packages)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "wherry-stock-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	begun := time.Now()
	releases, err := findReleases(ctx, work)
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
		program, err := s.build(ctx, work)
		if err != nil {
			return err
		}
		for _, r := range s.runsOn(releases) {
			jobs = append(jobs, job{suite: s, release: r, program: program, pattern: pattern})
		}
	}
	passed, failures := runJobs(ctx, jobs)
	fmt.Printf("\n%d tests and cases passed in %s.\n", passed, time.Since(begun).Round(time.Second))
	switch {
	case ctx.Err() != nil:
		return errors.New(failure.Summary(failures) + "interrupted")
	case len(failures) > 0:
		return errors.New(strings.TrimSpace(failure.Summary(failures)))
	case passed == 0:
		return fmt.Errorf("no test for a stock server matches %q", pattern)
	}
	return nil
}

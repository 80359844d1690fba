// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// step is a call of go test.
type step struct {
	name     string   // describes the tests
	dir      string   // the module's folder, relative to the root of the repository
	flags    []string // in addition to those of all steps
	packages []string // patterns for go test
}

// folder returns the folder of a package for make test, relative to the root of the repository. Folders follow the import paths,
// except for those of controller-runtime.
func (s step) folder(pkg string) string {
	if rest, ours := strings.CutPrefix(pkg, "github.com/wherry-dev/wherry"); ours {
		return "./" + strings.TrimPrefix(rest, "/")
	}
	return "./" + s.dir + strings.TrimPrefix(pkg, "sigs.k8s.io/controller-runtime")
}

// run runs the step and reports its events. It returns an error if go test could not run.
func (s step) run(ctx context.Context, root, pattern string, r *report) error {
	r.printf("\n%s\n", s.name)
	begun := time.Now()
	args := append([]string{"test", "-json"}, s.flags...)
	if s.dir != "." {
		// These tests run the API server, or build and read other modules. go test does not notice when those change.
		args = append(args, "-count=1")
	}
	if r.all {
		args = append(args, "-timeout=30m")
	} else {
		args = append(args, "-short")
	}
	if pattern != "" {
		args = append(args, "-run", pattern)
	}
	cmd := exec.CommandContext(ctx, "go", append(args, s.packages...)...)
	cmd.Dir = filepath.Join(root, s.dir)
	// Without this, each program with the race detector waits for a second at its end.
	cmd.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=50")
	cmd.Stderr = r.stderr
	// After an interrupt, go test stops its tests, which stop their servers.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 30 * time.Second
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	failures := len(r.failures)
	events := make(chan event)
	go readEvents(stdout, events)
	s.follow(events, r)
	err = cmd.Wait()
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if err != nil && len(r.failures) == failures {
		return fmt.Errorf("go test in %s: %w", s.dir, err)
	}
	r.printf("took %s\n", time.Since(begun).Round(time.Second))
	return nil
}

// readEvents sends the events of go test -json until it ends, and then closes events.
func readEvents(from io.Reader, events chan<- event) {
	defer close(events)
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			var e event
			if json.Unmarshal([]byte(line), &e) != nil {
				e = event{Action: "build-output", Output: line} // output of go test itself
			}
			events <- e
		}
		if err != nil {
			return
		}
	}
}

// follow reports events until the channel is closed.
func (s step) follow(events <-chan event, r *report) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case e, ok := <-events:
			if !ok {
				return
			}
			r.add(s, e)
		case <-tick.C:
			if time.Since(r.printed) >= r.silence {
				r.printRunning(s)
			}
		}
	}
}

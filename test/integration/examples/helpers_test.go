// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// buildExample compiles the program examples/name into the directory of binaries.
func buildExample(name string) error {
	mainPackage := "github.com/wherry-dev/wherry/examples/" + name
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", binaries, mainPackage)
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", mainPackage, err, output)
	}
	return nil
}

// awaitExit waits until the program has ended, and returns its exit code.
func (p *program) awaitExit() int {
	p.Helper()
	select {
	case <-p.exited:
	case <-time.After(timeout):
		p.Fatalf("the program did not end within %v", timeout)
	}
	return p.cmd.ProcessState.ExitCode()
}

// awaitOutput waits until the program has printed text.
func (p *program) awaitOutput(text string) {
	p.Helper()
	p.eventually("the program's output", func() error {
		if !strings.Contains(p.output(), text) {
			return fmt.Errorf("it lacks %q", text)
		}
		return nil
	})
}

// output returns what the program has printed so far.
func (p *program) output() string { return p.said.String() }

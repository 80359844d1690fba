// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wherry-dev/wherry/test/internal/compiler"
)

// modulePath is the import path of the root of the repository.
const modulePath = "github.com/wherry-dev/wherry"

// step is a set of packages of one module that are tested with the same flags.
type step struct {
	name     string   // describes the tests
	dir      string   // the module's folder, relative to the root of the repository
	flags    []string // in addition to those of all steps
	packages []string // patterns for go test
	// testFlags follow the packages, so they may be flags that the tests define.
	testFlags []string
}

// isVerbose reports whether the user has asked for the output of all tests.
func (s step) isVerbose() bool { return slices.Contains(s.testFlags, "-v") }

// folder returns the folder of a package for make test, relative to the root of the repository. Folders follow the import paths,
// except for those of controller-runtime.
func (s step) folder(pkg string) string {
	if rest, ours := strings.CutPrefix(pkg, modulePath); ours {
		return "./" + strings.TrimPrefix(rest, "/")
	}
	return "./" + s.dir + strings.TrimPrefix(pkg, "sigs.k8s.io/controller-runtime")
}

// compile fills the build cache with what the tests of the step import. Calls of go test that run side by side would each compile it.
// Errors are left to go test, which reports them with the package that they concern.
// It counts the packages that it compiles in begun, and returns its times.
func (s step) compile(ctx context.Context, root string, begun *packageCounter) timing {
	start := time.Now()
	args := slices.Concat([]string{"list", "-v", "-e", "-export", "-test", "-f={{.Export}}"}, s.buildFlags(), s.packages)
	cmd := s.command(ctx, root, args)
	cmd.Stderr = begun
	compiler.UseOneThreadEach(cmd)
	_ = cmd.Run()
	return timing{what: "compiling: " + s.name, wall: time.Since(start), cpu: cpuTime(cmd)}
}

// A packageCounter counts the packages that a go command with -v names as it begins to compile them.
type packageCounter struct {
	count   atomic.Int64
	partial string // the start of a line that is not complete yet
}

// Write takes the command's standard error, in which only the names of packages have no space.
func (c *packageCounter) Write(p []byte) (int, error) {
	lines := strings.Split(c.partial+string(p), "\n")
	c.partial = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if !strings.Contains(line, " ") {
			c.count.Add(1)
		}
	}
	return len(p), nil
}

// timing is a row in the table of times.
type timing struct {
	what      string
	wall, cpu time.Duration
}

// cpuTime returns the CPU time of a command that has ended, with that of the programs that it ran.
func cpuTime(cmd *exec.Cmd) time.Duration {
	if cmd.ProcessState == nil {
		return 0
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// needsServer reports whether the tests of the step link the package that finds the API server. In doubt, they do.
func (s step) needsServer(ctx context.Context, root string) bool {
	args := slices.Concat([]string{"list", "-e", "-deps", "-test"}, s.buildFlags(), s.packages)
	out, err := s.command(ctx, root, args).Output()
	return err != nil || slices.Contains(strings.Fields(string(out)), modulePath+"/test/envtest/program")
}

// buildFlags returns the flags of the step that change what is compiled.
func (s step) buildFlags() []string {
	return slices.DeleteFunc(slices.Concat(s.flags, s.testFlags), func(f string) bool { return f != "-race" && !strings.HasPrefix(f, "-mod") })
}

// command returns a call of the go command in the step's module.
func (s step) command(ctx context.Context, root string, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = filepath.Join(root, s.dir)
	// Without this, each program with the race detector waits for a second at its end.
	cmd.Env = append(compiler.WithFewerCollections(os.Environ()), "GORACE=atexit_sleep_ms=50")
	// After an interrupt, go test stops its tests, which stop their servers.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

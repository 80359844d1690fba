// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tool runs the external programs that the wherry command needs: go, git and make.
package tool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// droppedEnv lists the environment variables that commands do not inherit. When this program is
// started by make or a git hook, they describe the caller's build or repository, and must not leak
// into another project.
var droppedEnv = []string{"MAKEFLAGS", "MFLAGS", "MAKEOVERRIDES", "MAKELEVEL", "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}

// Command returns a command that runs in dir, outside of any Go workspace.
func Command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(slices.DeleteFunc(cmd.Environ(), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return slices.Contains(droppedEnv, name)
	}), "GOWORK=off")
	cmd.WaitDelay = 5 * time.Second // the command's child processes may keep its pipes open
	return cmd
}

// Run runs a Command and returns its Output.
func Run(ctx context.Context, dir, name string, args ...string) (string, error) {
	return Output(Command(ctx, dir, name, args...))
}

// Output runs cmd and returns its trimmed standard output, even if cmd fails. On failure, the error
// includes the standard error output. If cmd.Stderr is set, it always receives that output too.
func Output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = io.MultiWriter(&stderr, cmp.Or(cmd.Stderr, io.Discard))

	out, err := cmd.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return "", fmt.Errorf("%s command not found: install it, or add its directory to PATH", cmd.Args[0])
	}
	if err != nil {
		err = fmt.Errorf("%s: %w%s", strings.Join(cmd.Args, " "), err, strings.TrimRight("\n"+stderr.String(), "\n"))
	}
	return strings.TrimSpace(string(out)), err
}

// Quote quotes path, if necessary, so that a shell reads it as one word. Use it in commands that
// are printed for the user to copy.
func Quote(path string) string {
	specialStart := path == "" || strings.ContainsAny(path[:1], "#~=")
	if !specialStart && !strings.ContainsAny(path, " \t\n\\'\"`$&;|<>()[]{}*?!") {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// Check returns an error if one of the programs is not installed.
func Check(names ...string) error {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("%s command not found: install it, or add its directory to PATH", name)
		}
	}
	return nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tool runs the programs that the command needs: go, git and make.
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

// callersOwn are variables by which a make or a git hook that started this program would reach into another project.
var callersOwn = []string{"MAKEFLAGS", "MFLAGS", "MAKEOVERRIDES", "MAKELEVEL", "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}

// Command returns a command that runs in dir, outside of any Go workspace.
func Command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(slices.DeleteFunc(cmd.Environ(), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return slices.Contains(callersOwn, name)
	}), "GOWORK=off")
	cmd.WaitDelay = 5 * time.Second // its children may keep the pipes open
	return cmd
}

// Run runs a Command and returns its Output.
func Run(ctx context.Context, dir, name string, args ...string) (string, error) {
	return Output(Command(ctx, dir, name, args...))
}

// Output runs cmd and returns its standard output, trimmed, also if it fails. Its standard error is part of the error.
// If cmd.Stderr is set, that gets a copy.
func Output(cmd *exec.Cmd) (string, error) {
	var complaint strings.Builder
	cmd.Stderr = io.MultiWriter(&complaint, cmp.Or(cmd.Stderr, io.Discard))
	out, err := cmd.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return "", fmt.Errorf("there is no %s command: install it, or add its folder to PATH", cmd.Args[0])
	}
	if err != nil {
		err = fmt.Errorf("%s: %w%s", strings.Join(cmd.Args, " "), err, strings.TrimRight("\n"+complaint.String(), "\n"))
	}
	return strings.TrimSpace(string(out)), err
}

// Quote returns a path as one word for a shell, for a command that the user is to copy.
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
			return fmt.Errorf("there is no %s command: install it, or add its folder to PATH", name)
		}
	}
	return nil
}

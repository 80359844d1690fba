// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tool

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// A Workspace is the go.work that the user's own go commands obey in a directory. The zero value stands for none.
type Workspace struct {
	File string
	// InUse is set if the go command accepts the file, and the module in that directory is one of its modules.
	InUse bool
}

// FindWorkspace returns the workspace of the module in dir. It obeys the variable GOWORK.
func FindWorkspace(ctx context.Context, dir string) Workspace {
	ask := func(args ...string) (string, error) {
		cmd := Command(ctx, dir, "go", args...)
		cmd.Env = append(cmd.Env, "GOWORK="+os.Getenv("GOWORK"))
		return Output(cmd)
	}
	file, err := ask("env", "GOWORK")
	if err != nil || file == "" || file == "off" {
		return Workspace{}
	}
	modules, err := ask("list", "-m", "-f", "{{.Dir}}")
	isOwn := func(module string) bool { return SameFile(module, dir) }
	return Workspace{File: file, InUse: err == nil && slices.ContainsFunc(strings.Split(modules, "\n"), isOwn)}
}

// CommandInWorkspace is like Command, but runs in the workspace that uses the module in dir, if there is one.
func CommandInWorkspace(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := Command(ctx, dir, name, args...)
	if w := FindWorkspace(ctx, dir); w.InUse {
		cmd.Env = append(cmd.Env, "GOWORK="+w.File)
	}
	return cmd
}

// RunInWorkspace runs a CommandInWorkspace and returns its Output.
func RunInWorkspace(ctx context.Context, dir, name string, args ...string) (string, error) {
	return Output(CommandInWorkspace(ctx, dir, name, args...))
}

// SameFile reports whether two paths lead to the same existing file or directory.
func SameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

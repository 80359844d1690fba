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

// A Workspace describes the go.work file that applies when the user runs the go command in a
// directory. The zero value means that there is none.
type Workspace struct {
	// File is the path of the go.work file.
	File string
	// InUse is set if the directory's module is a member of the workspace: the file lists the module,
	// and the go command accepts the file.
	InUse bool
}

// WorkspaceFile returns the path of the go.work file that applies when the user runs the go command
// in dir, or "" if there is none. It respects the GOWORK environment variable.
func WorkspaceFile(ctx context.Context, dir string) (string, error) {
	file, err := runGoAsUser(ctx, dir, "env", "GOWORK")
	if err != nil || file == "off" {
		return "", err
	}
	return file, nil
}

// runGoAsUser runs the go command with the user's GOWORK, which Command would turn off.
func runGoAsUser(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := Command(ctx, dir, "go", args...)
	cmd.Env = append(cmd.Env, "GOWORK="+os.Getenv("GOWORK"))
	return Output(cmd)
}

// FindWorkspace returns the workspace of the module in dir, whose file is the WorkspaceFile.
func FindWorkspace(ctx context.Context, dir string) Workspace {
	file, err := WorkspaceFile(ctx, dir)
	if err != nil || file == "" {
		return Workspace{}
	}

	moduleDirs, err := runGoAsUser(ctx, dir, "list", "-m", "-f", "{{.Dir}}")
	matchesDir := func(moduleDir string) bool { return SameFile(moduleDir, dir) }
	return Workspace{File: file, InUse: err == nil && slices.ContainsFunc(strings.Split(moduleDirs, "\n"), matchesDir)}
}

// CommandInWorkspace is like Command, but runs in the workspace that uses the module in dir, if
// there is one.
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
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

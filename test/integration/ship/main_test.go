// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

// Package ship_test runs cmd/ship with the real kubectl and helm against an API server. The tests
// prepare the manifests themselves, because generating a project takes minutes.
package ship_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/kubetools"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// shipCommand is the path of the compiled command.
var shipCommand string

func TestMain(m *testing.M) {
	flag.Parse()
	if err := runTests(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) error {
	if testing.Short() {
		m.Run() // each test skips itself in newProject
		return nil
	}

	dir, err := os.MkdirTemp("", "wherry-ship-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover does no harm

	// kubectl would otherwise keep the discovery of each server in the user's home.
	err = errors.Join(kubetools.Helm(), kubetools.Kubectl(), os.Setenv("KUBECACHEDIR", filepath.Join(dir, "cache")))
	if err != nil {
		return err
	}
	shipCommand = filepath.Join(dir, "ship")
	if out, err := exec.Command("go", "build", "-o", shipCommand, "github.com/wherry-dev/wherry/cmd/ship").CombinedOutput(); err != nil {
		return fmt.Errorf("build the command: %w\n%s", err, out)
	}

	m.Run()
	return nil
}

// newProject returns the directory of a project named backup, with further files.
func newProject(t *testing.T, files map[string]string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("running kubectl and helm for each case is slow: make test-long runs it")
	}

	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "PROJECT"), "projectName: backup")
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), text)
	}
	return dir
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600))
}

// runIn runs a command, and returns all its output, which is also part of its error.
func runIn(t *testing.T, dir string, env []string, command ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)

	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return string(out), nil
}

func documents(manifests ...string) string { return strings.Join(manifests, "\n---\n") + "\n" }

// wantErrorWith checks that err contains each of parts.
func wantErrorWith(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

// wantMention checks that output contains text if want is true, and otherwise that it does not.
func wantMention(t *testing.T, output, text string, want bool) {
	t.Helper()
	if got := strings.Contains(output, text); got != want {
		t.Errorf("the output mentions %q: %t, want %t:\n%s", text, got, want, output)
	}
}

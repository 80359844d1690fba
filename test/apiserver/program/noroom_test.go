// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package program_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A start that cannot write its files says why, and does not prevent a later start.
func TestStartWithoutRoom(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")

	wantFailureUnderSizeLimits(t, dir, "--data-dir", dir, "exec", "--", "true")

	start(t, "--data-dir", dir) // fails the test unless the server becomes ready
}

// A repair that cannot write its files leaves nothing behind, and can be repeated.
func TestRepairWithoutRoom(t *testing.T) {
	dir := newValidDataDir(t)
	must(t, os.WriteFile(filepath.Join(dir, firstLogFile), []byte("junk"), 0o600))
	parent := t.TempDir()
	destination := filepath.Join(parent, "new", "data")
	repairToCopy := []string{"repair", "--data-dir", dir, "--to", destination}
	repairInPlace := []string{"repair", "--data-dir", dir}

	wantFailureUnderSizeLimits(t, destination, repairToCopy...)
	wantFailureUnderSizeLimits(t, dir, repairInPlace...)
	wantEmptyDir(t, parent)

	runSuccessfully(t, repairToCopy...)
	runSuccessfully(t, repairInPlace...)
}

// wantFailureUnderSizeLimits runs the program under "ulimit -f": first it can write nothing, and
// then only small files. Both runs must fail with a message that names wantDir and the remedy.
func wantFailureUnderSizeLimits(t *testing.T, wantDir string, args ...string) {
	t.Helper()
	program := command(t, args...)
	for _, blocks := range []string{"0", "100"} {
		cmd := exec.Command("sh", "-c", `ulimit -f "$0" && exec "$@"`, blocks)
		cmd.Args = append(cmd.Args, program.Args...)
		cmd.Env = program.Env

		output, err := cmd.CombinedOutput()

		what := fmt.Sprintf("%v with a limit of %s blocks", args, blocks)
		if err == nil {
			t.Errorf("%s succeeded, want it to fail", what)
		}
		wantContains(t, what, string(output), "a file in "+wantDir+" ", "raise that limit")
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// shell runs a command line in dir.
func shell(t *testing.T, dir, line string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", line)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// TestScaffoldIsGenerated checks that the generated files of the scaffold are up to date.
func TestScaffoldIsGenerated(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling the generator takes half a minute")
	}
	t.Parallel()
	repo := clone(t)
	shell(t, filepath.Join(repo, "examples", "operator"), "make -s generate")
	changed, err := git(t.Context(), repo, "status", "--porcelain")
	if err != nil {
		t.Fatal(err)
	}
	if changed != "" {
		t.Errorf("make generate in examples/operator changes files; run it and commit what it writes:\n%s", changed)
	}
}

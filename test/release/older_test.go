// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// wherry migrate lists each line that an operator for v0.20 or v0.21 must change, and the operator
// builds after those edits. In testdata, such a line ends with "// want" and a part of its advice.
func TestOlderControllerRuntime(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles the command and an operator")
	}
	t.Parallel()

	tests := []struct {
		version, kubernetes string
		files               []string // in testdata/older
	}{
		{version: "v0.20.4", kubernetes: "v0.32.1", files: []string{"v0.20.go", "v0.21.go"}},
		{version: "v0.21.0", kubernetes: "v0.33.0", files: []string{"v0.21.go"}},
	}
	for _, tc := range tests {
		t.Run(tc.version, func(t *testing.T) {
			dir := t.TempDir()
			goMod := fmt.Sprintf("module example.org/old\ngo 1.24.0\nrequire %s %s\nrequire k8s.io/client-go %s\n",
				upstreamPath, tc.version, tc.kubernetes)
			write(t, filepath.Join(dir, "go.mod"), goMod)
			for _, name := range tc.files {
				write(t, filepath.Join(dir, name), read(t, filepath.Join("testdata", "older", name)))
			}

			// These edits for later versions are needed too.
			write(t, filepath.Join(dir, "v0.22.go"), read(t, filepath.Join("testdata", "old.go")))

			output, err := migrateToCheckout(t, dir)

			if err == nil {
				t.Fatalf("the unedited operator builds, want an error:\n%s", output)
			}
			for _, name := range append(tc.files, "v0.22.go") {
				checkWantedAdvice(t, output, filepath.Join(dir, name))
			}
			equal(t, "mentions of the release notes", strings.Count(output, "release notes"), 0)

			must(t, os.Remove(filepath.Join(dir, "v0.22.go")))
			for _, name := range tc.files {
				write(t, filepath.Join(dir, name), read(t, filepath.Join("testdata", "older", "edited", name)))
			}

			output, err = migrateToCheckout(t, dir)

			contains(t, output, "instead of controller-runtime "+tc.version, "It builds.")
			must(t, err)
		})
	}
}

func migrateToCheckout(t *testing.T, dir string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "go", "run", ".", "migrate", dir)
	cmd.Dir = filepath.Join(repoRoot(t), "cmd", "wherry")
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// checkWantedAdvice checks that output has a to-do item for exactly those lines of file that have
// a comment "// want".
func checkWantedAdvice(t *testing.T, output, file string) {
	t.Helper()
	for i, line := range strings.Split(read(t, file), "\n") {
		place := fmt.Sprintf("%s:%d", filepath.Base(file), i+1)
		items := regexp.MustCompile(`(?m)^- `+regexp.QuoteMeta(place)+`: .*`).FindAllString(output, -1)
		got := strings.Join(items, "\n")

		_, want, needsEdit := strings.Cut(line, "// want ")
		if !needsEdit {
			equal(t, "advice for "+place, got, "")
		} else if !strings.Contains(got, want) {
			t.Errorf("advice for %s = %q, want it to contain %q", place, got, want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// repoRoot returns the absolute path of this checkout.
func repoRoot(t *testing.T) string {
	t.Helper()
	repo, err := top(t.Context())
	must(t, err)
	return repo
}

// newProject builds the wherry command, runs "wherry new" with the flags, and returns the project's
// directory. From there, the command is ../wherry.
func newProject(t *testing.T, name, flags string) string {
	t.Helper()
	parent := t.TempDir()
	shell(t, parent, fmt.Sprintf(`go -C '%s/cmd/wherry' build -o "$PWD/wherry" .`, repoRoot(t)))
	shell(t, parent, fmt.Sprintf("./wherry new '%s' %s", name, flags))
	return filepath.Join(parent, name)
}

// replaceIn edits a file. For each pair of an old and a new text, it replaces the first occurrence
// of the old one, which must exist.
func replaceIn(t *testing.T, file string, pairs ...string) {
	t.Helper()
	text := read(t, file)
	for pair := range slices.Chunk(pairs, 2) {
		old, replacement := pair[0], pair[1]
		if !strings.Contains(text, old) {
			t.Fatalf("%s lacks %q", file, old)
		}
		text = strings.Replace(text, old, replacement, 1)
	}
	write(t, file, text)
}

// insertAfter inserts text after the first occurrence of anchor in a file.
func insertAfter(t *testing.T, file, anchor, text string) {
	t.Helper()
	replaceIn(t, file, anchor, anchor+text)
}

// insertBefore inserts text before the first occurrence of anchor in a file.
func insertBefore(t *testing.T, file, anchor, text string) {
	t.Helper()
	replaceIn(t, file, anchor, text+anchor)
}

// addImports adds import specs to a Go file that imports "context", as each controller does.
func addImports(t *testing.T, file string, specs ...string) {
	t.Helper()
	insertAfter(t, file, `"context"`, "; "+strings.Join(specs, "; "))
}

// makeTest runs "make test" in a project and returns the output. It skips TestFaults, which is slow
// and uses neither the operator's role nor its scheme.
func makeTest(t *testing.T, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()

	cmd := exec.CommandContext(ctx, "make", "test")
	cmd.Dir, cmd.WaitDelay = dir, 10*time.Second
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "GOFLAGS="+goEnv(t, "GOFLAGS")+" -skip=TestFaults")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

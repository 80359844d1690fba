// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package makefile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// .ci/lint picks its findings by their paths. It must find the same ones wherever the clone is.
// The script installs the real linter if that is missing.
func TestLintReportsPlantedFindings(t *testing.T) {
	t.Setenv("GOLANGCI_LINT_CACHE", t.TempDir()) // shared by the clones, as on one machine
	t.Setenv("TMPDIR", t.TempDir())              // for the linter's lock

	for _, tc := range []struct{ name, path string }{
		{name: "first clone", path: "first"},
		{name: "second clone", path: "second"},
		{name: "long path", path: strings.Repeat("directory/", 60)},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := filepath.Join(newDirNamed(t, "clones"), tc.path)
			writeRepoToLint(t, dir)
			writeFile(t, dir, "new.go", "package tiny\n\nfunc planted() {}\n\n// "+strings.Repeat("x", 140)+"\n")

			output, err := runIn(t, dir, ".ci/lint")

			expect.Equal(t, "result", fmt.Sprint(err), "exit status 1")
			expect.Contains(t, "unused function", output, dir+"/new.go:3:")
			expect.Contains(t, "long line", output, dir+"/new.go:5:")

			harness.Must(t, os.Remove(filepath.Join(dir, "new.go")))
			if output, err := runIn(t, dir, ".ci/lint"); err != nil {
				t.Errorf("with a finding only in an old file: got %v, want success\n%s", err, output)
			}
		})
	}
}

// writeRepoToLint creates a git repository with the real script. It has an old file with a finding
// that does not count, and many new files without findings.
func writeRepoToLint(t *testing.T, dir string) {
	t.Helper()
	script := readRepoFile(t, ".ci/lint")
	writeFile(t, dir, ".ci/lint", script)
	writeFile(t, dir, ".golangci.yml", readRepoFile(t, ".golangci.yml"))
	writeFile(t, dir, "go.mod", "module example.com/tiny\n\ngo 1.26\n")
	writeFile(t, dir, "old.go", "package tiny\n\nfunc old() {}\n")
	writeFile(t, dir, "nested/go.mod", "module example.com/nested\n\ngo 1.26\n")
	writeFile(t, dir, "nested/doc.go", "package nested\n")

	mustRunIn(t, dir, "git", "init")
	mustRunIn(t, dir, "git", "add", ".")
	mustRunIn(t, dir, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "Add old files")
	// Tags stand in for the commits that the script names.
	for _, match := range regexp.MustCompile(`(?m)^since\w*=(\w+)`).FindAllStringSubmatch(script, -1) {
		mustRunIn(t, dir, "git", "tag", match[1])
	}

	// In the long path, their names exceed the 128 KiB that Linux allows for one argument.
	for i := range 250 {
		writeFile(t, dir, fmt.Sprintf("empty%d.go", i), "package tiny\n")
	}
}

// make lint passes only if gofmt succeeds and lists no file.
func TestLintFailsWithGofmt(t *testing.T) {
	for name, tc := range map[string]struct{ gofmt, want string }{
		"gofmt fails":      {gofmt: "echo syntax error >&2; exit 2", want: "syntax error"},
		"unformatted file": {gofmt: "echo a.go", want: "a.go\nrun gofmt -w"},
	} {
		dir := newFakeClone(t, "plain")
		writeFile(t, dir, "bin/gofmt", "#!/bin/sh\n"+tc.gofmt+"\n")

		output, err := runIn(t, dir, "make", "lint")

		expect.Equal(t, name, fmt.Sprint(err), "exit status 2")
		expect.Contains(t, name, output, tc.want)
	}
}

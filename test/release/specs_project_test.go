// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// checksFiles has the files that TestRestartAndSpecs adds to a new project, or replaces in it. They
// have the same paths as in the project.
const checksFiles = "testdata/checks"

// checksTestBinary is the project's compiled test/e2e, so that it is linked once for all cases.
const checksTestBinary = "bin/e2e.test"

// newChecksProject returns the directory of a project with several shapes of reconciler. The tests
// that the wherry command has generated are unchanged.
func newChecksProject(t *testing.T) string {
	dir := newProject(t, "my shop", "--module example.com/shop --group shop.example.com --kind Shop")
	for _, kind := range []string{"Broker", "Bucket", "Gateway", "Note", "Site", "Store", "Task"} {
		shell(t, dir, "../wherry add kind "+kind)
	}
	for _, kind := range []string{"Plugin", "Zone"} {
		shell(t, dir, "../wherry add kind --namespaced=false "+kind)
	}
	shell(t, dir, "../wherry add webhook Store")

	must(t, fs.WalkDir(os.DirFS(checksFiles), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			write(t, filepath.Join(dir, name), read(t, filepath.Join(checksFiles, name)))
		}
		return err
	}))

	// These come from the guides and the examples, so that the test checks what users copy.
	for name, source := range map[string]string{
		"internal/guides/autoscaled.go":    examplesDir + "/guides/autoscaled.go",
		"test/prerequisites/database.yaml": examplesDir + "/database/crd.yaml",
		"test/prerequisites/hosted.yaml":   examplesDir + "/hosted/api/crd.yaml",
		"config/samples/database.yaml":     examplesDir + "/database/sample.yaml",
		"config/samples/hosted.yaml":       examplesDir + "/hosted/sample.yaml",
	} {
		write(t, filepath.Join(dir, name), read(t, source))
	}

	// Register the examples' reconcilers where wherry add would. See cmd/examples.go in
	// checksFiles.
	insertBefore(t, filepath.Join(dir, "cmd/main.go"), "// +kubebuilder:scaffold:builder", "utilruntime.Must(setUpExample(mgr))\n")

	shell(t, dir, "go mod tidy")
	shell(t, dir, "make generate")
	shell(t, dir, "go test -c -o "+checksTestBinary+" ./test/e2e")
	return dir
}

// A checkCase runs one test of the project from newChecksProject.
type checkCase struct {
	name string

	test    string // a function in the project's test/e2e
	planted string // the mistake, which the project's code asks for with planted.Is

	// The tests in checksFiles pass these exceptions to the checks. The generated ones pass none.
	restartExcept, specsExcept []string

	// want has parts of the test's output. For a failure, they must be in the first ten lines.
	want []string
	// wantPrinted has a regular expression for each line that make test prints after a test that
	// has passed. Those are the warnings, and the line about rejected variants.
	wantPrinted []string
}

// A checkResult is how a checkCase has ended.
type checkResult struct {
	err     error    // nil if the project's test has passed
	output  string   // of go test
	printed []string // the lines that make test would print after the tests
}

// run runs the case's test as make test would, with further flags.
func (tc checkCase) run(t *testing.T, dir string, flags ...string) checkResult {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	warningsFile := filepath.Join(t.TempDir(), "warnings")
	write(t, warningsFile, "")

	args := append([]string{"-test.short", "-test.run=^" + tc.test + "$"}, flags...)
	cmd := exec.CommandContext(ctx, filepath.Join(dir, checksTestBinary), args...)
	cmd.Dir = filepath.Join(dir, "test/e2e")
	cmd.Env = append(os.Environ(),
		"MAKEFLAGS=",
		"WHERRY_WARNINGS="+warningsFile,
		"PLANTED="+tc.planted,
		"RESTART_EXCEPT="+strings.Join(tc.restartExcept, " "),
		"SPECS_EXCEPT="+strings.Join(tc.specsExcept, " "),
	)

	output, err := cmd.CombinedOutput()
	printed := slices.Collect(strings.Lines(read(t, warningsFile)))
	return checkResult{err: err, output: string(output), printed: printed}
}

// placeOf returns the place of code in one of checksFiles, as "file:line".
func placeOf(t *testing.T, file, code string) string {
	t.Helper()
	before, _, found := strings.Cut(read(t, filepath.Join(checksFiles, file)), code)
	if !found {
		t.Fatalf("%s lacks %q", file, code)
	}
	return fmt.Sprintf("%s:%d", file, strings.Count(before, "\n")+1)
}

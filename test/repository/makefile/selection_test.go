// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package makefile_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Variables that are left over in a shell do not change what the CI scripts test. Only .ci/full
// takes another server, and then its summary says so.
func TestScriptsIgnoreExportedVariables(t *testing.T) {
	dir := t.TempDir()
	for _, script := range []string{".ci/run", ".ci/full", ".ci/steps"} {
		writeFile(t, dir, script, readRepoFile(t, script))
	}
	writeFile(t, dir, "bin/zsh", "#!/bin/sh\n") // or .ci/run would install it
	writeFile(t, dir, "bin/make", "#!/bin/sh\necho \"make got <$PKG$RUN$TEST_FLAGS$BEFORE_LONG$OLDEST$WHERRY_APISERVER>\"\n")
	for _, name := range []string{"PKG", "RUN", "TEST_FLAGS", "BEFORE_LONG", "OLDEST"} {
		t.Setenv(name, name)
	}
	t.Setenv("WHERRY_APISERVER", "old-server")

	gate := mustRunIn(t, dir, ".ci/run")
	full := mustRunIn(t, dir, ".ci/full", "root")

	expect.Contains(t, ".ci/run", gate, "make got <>")
	expect.Contains(t, ".ci/full", full, "make got <old-server>")
	_, summary, _ := strings.Cut(full, "all steps")
	expect.Contains(t, "summary of .ci/full", summary, "WHERRY_APISERVER=old-server")
}

// Tests and benchmarks delete objects, so they must not run in the user's cluster.
func TestTargetsIgnoreTheExistingCluster(t *testing.T) {
	t.Setenv("USE_EXISTING_CLUSTER", "true")
	dir := newFakeClone(t, "plain")
	writeFile(t, dir, "bin/go", "#!/bin/sh\necho \"go got <$USE_EXISTING_CLUSTER>\"\n")

	for _, target := range []string{"test", "test-long", "behaviour", "bench"} {
		expect.Contains(t, "make "+target, runMake(t, dir, target), "go got <>")
	}
}

// go test passes if -fuzz matches nothing, so it must get the whole name of a target.
func TestFuzzSelectsNamesWithUnderscores(t *testing.T) {
	dir := newFakeClone(t, "plain")
	writeFile(t, dir, "a_test.go", "func FuzzParse_empty(f *testing.F)")

	expect.Contains(t, "make fuzz", runMake(t, dir, "fuzz"), "<-fuzz><^FuzzParse_empty$>")
}

// writeFile writes an executable file below dir.
func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	harness.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	harness.Must(t, os.WriteFile(file, []byte(text), 0o700))
}

// runIn runs a program in dir, with dir/bin first in its PATH. It inherits no settings of git or
// make: in a git hook, they would lead it to the real repository.
func runIn(t *testing.T, dir, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), regexp.MustCompile(`^(GIT_|MAKE|MFLAGS=)`).MatchString)
	cmd.Env = append(cmd.Env, "PATH="+dir+"/bin:"+os.Getenv("PATH"), "GIT_CONFIG_GLOBAL="+os.DevNull)
	output, err := cmd.CombinedOutput()
	return string(output), err
}

func mustRunIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	output, err := runIn(t, dir, program, args...)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
	return output
}

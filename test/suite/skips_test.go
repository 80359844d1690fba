// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

const testsWithSkips = `package mixed
import "testing"
func needsHelm(t *testing.T) { t.Log("looking for helm"); t.Skip("needs helm") }
func TestPasses(t *testing.T) {}
func TestSkips(t *testing.T) { t.SkipNow() }
func TestAllCases(t *testing.T) { t.Run("a", needsHelm); t.Run("b", needsHelm) }
func TestOneCase(t *testing.T) { t.Run("skips", needsHelm); t.Run("passes", TestPasses) }
`

// enterCloneWithSkips changes to a tiny checkout. Its package mixed skips some tests, and its
// package long skips all.
func enterCloneWithSkips(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.mod"), "module "+modulePath+"\n\ngo 1.26\n")
	write(t, filepath.Join(dir, "test/suite/main.go"), "package main")
	write(t, filepath.Join(dir, "mixed/a_test.go"), testsWithSkips)
	write(t, filepath.Join(dir, "long/a_test.go"), `package long; import "testing"; func TestA(t *testing.T) { t.Skip("slow") }`)
	t.Chdir(filepath.Join(dir, "test"))
}

// outputOfSuite tests one package of that checkout, and returns what the suite has printed.
func outputOfSuite(t *testing.T, m mode, pkg, pattern, flags string) (string, error) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	must(t, err)
	stdout := os.Stdout
	os.Stdout = file
	defer func() { os.Stdout = stdout }()

	m.groups = []group{{dir: ".", packages: everything, in: inTest}}
	runErr := runSuite(t.Context(), m, pattern, flags, []string{pkg}, false)

	must(t, file.Close())
	output, err := os.ReadFile(file.Name())
	must(t, err)
	return string(output), runErr
}

// Whoever names a test with RUN must not get a pass if it was skipped.
func TestRunOfOnlySkippedTestsFails(t *testing.T) {
	enterCloneWithSkips(t)
	for name, tc := range map[string]struct {
		pkg, pattern string
		wantFailure  bool
	}{
		"skipped test":       {pkg: "./mixed", pattern: "TestSkips", wantFailure: true},
		"skipped case":       {pkg: "./mixed", pattern: "TestOneCase/skips", wantFailure: true},
		"only skipped cases": {pkg: "./mixed", pattern: "TestAllCases", wantFailure: true},
		"one of two cases":   {pkg: "./mixed", pattern: "TestOneCase"},
		"one of two tests":   {pkg: "./mixed", pattern: "TestSkips|TestPasses"},
		"without RUN":        {pkg: "./long"},
	} {
		_, err := outputOfSuite(t, shortMode, tc.pkg, tc.pattern, "")

		if tc.wantFailure {
			expect.Contains(t, name, fmt.Sprint(err), "was skipped")
		} else {
			expect.ErrorIs(t, name, err, nil)
		}
	}
}

// make test sums up the skipped tests, and leaves the table of times to the CI scripts and to -v.
func TestWhatEachModePrints(t *testing.T) {
	enterCloneWithSkips(t)
	const sums = "    3  needs helm\n    1  no reason given\n"
	for name, tc := range map[string]struct {
		mode                    mode
		flags                   string
		wantTimes, wantEachSkip bool
	}{
		"make test":      {mode: shortMode},
		"with -v":        {mode: shortMode, flags: "-v", wantTimes: true, wantEachSkip: true},
		"make test-gate": {mode: gateMode, wantTimes: true},
		".ci/full short": {mode: beforeLongMode, wantTimes: true},
	} {
		output, err := outputOfSuite(t, tc.mode, "./mixed", "", tc.flags)
		must(t, err)

		expect.Contains(t, name, output, "ok  \t"+modulePath+"/mixed")
		expect.Contains(t, name, output, "4 tests and cases passed, 4 skipped")
		expect.Equal(t, name+": has the times", strings.Contains(output, "wall, s"), tc.wantTimes)
		expect.Equal(t, name+": has the compiler's times", strings.Contains(output, "  compiling: "), tc.wantTimes)
		expect.Equal(t, name+": names skipped tests", strings.Contains(output, "--- SKIP"), tc.wantEachSkip)
		expect.Equal(t, name+": has the sums", strings.Contains(output, sums), !tc.wantEachSkip)
	}
}

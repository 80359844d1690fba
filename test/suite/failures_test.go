// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// failingPackages has a package for each way in which go test can fail, and the text that the
// summary must have for it. The code begins in line 3 of x_test.go, so its line breaks matter.
var failingPackages = []struct{ dir, imports, code, want string }{
	{
		dir: "noisy", // the error is buried in log lines
		code: `func TestNoisy(t *testing.T) {
			t.Log(0)
			t.Error("got 1,\nwant 2")
			for i := range 99 {
				t.Log(i)
			}
		}`,
		want: "TestNoisy: x_test.go:5: got 1, want 2\n",
	},
	{
		dir:  "named", // the name needs escaping for both the shell and -run
		code: `func TestNamed(t *testing.T) { t.Run("it's (a+b)", func(t *testing.T) { t.Fatal("no") }) }`,
		want: `make test TEST_FLAGS='-timeout=10s' PKG=./named RUN='^TestNamed$/^it'\''s_\(a\+b\)$'` + "\n",
	},
	{
		dir: "panics",
		code: `func TestPanics(t *testing.T) { t.Run("sub", func(*testing.T) {
			panic("help")
		}) }`,
		want: "TestPanics/sub: panics/x_test.go:4: panic: help",
	},
	{
		dir: "beside", // another goroutine panics
		code: `func TestBeside(t *testing.T) { go func() {
			panic("aside") }()
			select {}
		}`,
		want: "TestBeside: beside/x_test.go:4: panic: aside",
	},
	{
		dir: "hangs", // TestInnocent is still paused at the timeout
		code: `func TestInnocent(t *testing.T) { t.Parallel() }
			func TestHangs(t *testing.T) {
				select {}
			}`,
		want: "TestHangs: hangs/x_test.go:5: panic: test timed out after 10s",
	},
	{
		dir: "races",
		code: `var n int
			func add() { n++ }
			func TestRaces(t *testing.T) {
				done := make(chan int)
				go func() { add(); close(done) }()
				add()
				<-done
			}`,
		want: "TestRaces: data race between races/x_test.go:4 and races/x_test.go:4",
	},
	{
		dir:  "broken",
		code: "func TestBroken(t *testing.T) { missing() }",
		want: "./broken: broken/x_test.go:3:33: undefined: missing",
	},
	{
		dir:     "exits",
		imports: `"os"`,
		code:    `func TestMain(*testing.M) { println("no server"); os.Exit(1) }`,
		want:    "./exits: no server",
	},
	{
		dir:     "example", // not indented: the summary looks for "func" at the start of a line
		imports: `"fmt"`,
		code: `func TestFine(*testing.T) {}
func Example_sum() { fmt.Println(1)
// Output: 2
}`,
		want: "Example_sum: x_test.go:4: got: 1 want: 2\n",
	},
	{
		dir:  "many", // these failures must not crowd out the others
		code: `func TestMany(t *testing.T) { for i := range 99 { t.Run("", func(t *testing.T) { t.Error(i) }) } }`,
		want: "TestMany/#00: x_test.go:3: 0",
	},
}

// lastLines returns about one screen from the end of the output.
func lastLines(output string) string {
	lines := strings.Split(output, "\n")
	return strings.Join(lines[max(0, len(lines)-60):], "\n")
}

// The last screen of output must explain every failure, so that nobody has to search a long log.
func TestOutputEndsWithEachKindOfFailure(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my clone")
	write(t, filepath.Join(dir, "go.mod"), "module "+modulePath+"\n\ngo 1.26\n")
	for _, pkg := range failingPackages {
		header := "package x\nimport (\"testing\"; " + pkg.imports + ")\n"
		write(t, filepath.Join(dir, pkg.dir, "x_test.go"), header+pkg.code+"\n")
	}

	var out bytes.Buffer
	r := newReport(&out, false)
	r.root, r.command = dir, shortMode.command("-timeout=10s")
	steps := []step{{
		dir: ".", packages: everything,
		flags: []string{"-vet=off", "-race"}, testFlags: []string{"-timeout=10s"},
	}}
	runner := &pool{root: dir, report: r}

	must(t, runner.run(t.Context(), jobsOf(dir, steps)))
	r.summarize(0)

	checkNamesAllFailures(t, "end of the suite's output", lastLines(out.String()))

	// The CI helper .ci/steps must repeat the summary after later steps. Here, the first step replays
	// the output from above, a linter fails, and a long step passes.
	log := filepath.Join(dir, "log")
	write(t, log, out.String())
	cmd := exec.CommandContext(t.Context(), "bash", "-c", `. .ci/steps
tests() { cat "$0"; return 1; }
linter() { seq 99; echo 'a.go:1:2: unused (unused)'; return 1; }
step tests; step linter 'a b'; step seq 99; finish`, log)
	cmd.Dir, cmd.Env = root, append(cmd.Environ(), "CI=")
	ciOutput, err := cmd.CombinedOutput()
	if err == nil {
		t.Error(".ci/steps has passed, want a failure")
	}

	end := lastLines(string(ciOutput))
	checkNamesAllFailures(t, "end of the CI output", end)
	expect.Contains(t, "failed CI step", end, `FAILED: linter a\ b`)
	expect.Contains(t, "message of the linter", end, "a.go:1:2: unused")
}

func checkNamesAllFailures(t *testing.T, what, output string) {
	t.Helper()
	for _, pkg := range failingPackages {
		expect.Contains(t, what+", package "+pkg.dir, output, pkg.want)
	}
	if strings.Contains(output, "TestInnocent") {
		t.Errorf("%s blames a test that has not begun:\n%s", what, output)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// planted has a package for each kind of failure. The code begins in line 3 of x_test.go.
var planted = []struct{ dir, imports, code, want string }{
	{dir: "noisy", code: "func TestNoisy(t *testing.T) {\nt.Log(0)\nt.Error(\"got 1,\\nwant 2\")\nfor i := range 99 {\nt.Log(i) } }",
		want: "TestNoisy: x_test.go:5: got 1, want 2\n"},
	{dir: "named", code: `func TestNamed(t *testing.T) { t.Run("it's (a+b)", func(t *testing.T) { t.Fatal("no") }) }`,
		want: `make test TEST_FLAGS='-timeout=10s' PKG=./named RUN='^TestNamed$/^it'\''s_\(a\+b\)$'` + "\n"},
	{dir: "panics", code: "func TestPanics(t *testing.T) { t.Run(\"sub\", func(*testing.T) {\npanic(\"help\") }) }",
		want: "TestPanics/sub: panics/x_test.go:4: panic: help"},
	{dir: "beside", code: "func TestBeside(t *testing.T) { go func() {\npanic(\"aside\") }()\nselect {} }",
		want: "TestBeside: beside/x_test.go:4: panic: aside"},
	{dir: "hangs", code: "func TestInnocent(t *testing.T) { t.Parallel() }\nfunc TestHangs(t *testing.T) {\nselect {} }",
		want: "TestHangs: hangs/x_test.go:5: panic: test timed out after 10s"},
	{dir: "races", code: "var n int\nfunc add() { n++ }\n" +
		"func TestRaces(t *testing.T) { done := make(chan int); go func() { add(); close(done) }(); add(); <-done }",
		want: "TestRaces: data race between races/x_test.go:4 and races/x_test.go:4"},
	{dir: "broken", code: "func TestBroken(t *testing.T) { missing() }", want: "./broken: broken/x_test.go:3:33: undefined: missing"},
	{dir: "exits", imports: `"os"`, code: `func TestMain(*testing.M) { println("no server"); os.Exit(1) }`, want: "./exits: no server"},
	{dir: "example", imports: `"fmt"`, code: "func TestFine(*testing.T) {}\nfunc Example_sum() { fmt.Println(1)\n// Output: 2\n}",
		want: "Example_sum: x_test.go:4: got: 1 want: 2\n"},
	{dir: "many", code: `func TestMany(t *testing.T) { for i := range 99 { t.Run("", func(t *testing.T) { t.Error(i) }) } }`,
		want: "TestMany/#00: x_test.go:3: 0"},
}

func lastLines(output string) string {
	lines := strings.Split(output, "\n")
	return strings.Join(lines[max(0, len(lines)-60):], "\n")
}

func TestOutputEndsWithEachKindOfFailure(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my clone")
	write(t, filepath.Join(dir, "go.mod"), "module "+modulePath+"\n\ngo 1.26\n")
	for _, p := range planted {
		write(t, filepath.Join(dir, p.dir, "x_test.go"), "package x\nimport (\"testing\"; "+p.imports+")\n"+p.code+"\n")
	}

	var out bytes.Buffer
	r := newReport(&out, false)
	r.root, r.command = dir, shortMode.command("-timeout=10s")
	s := step{dir: ".", flags: []string{"-vet=off", "-race"}, packages: everything, testFlags: []string{"-timeout=10s"}}
	must(t, (&pool{root: dir, report: r}).run(t.Context(), jobsOf(dir, []step{s})))
	r.summarize(0)

	// .ci/steps must repeat the summary after the output of later steps.
	log := filepath.Join(dir, "log")
	write(t, log, out.String())
	cmd := exec.CommandContext(t.Context(), "bash", "-c", `. .ci/steps
tests() { cat "$0"; return 1; }
linter() { seq 99; echo 'a.go:1:2: unused (unused)'; return 1; }
step tests; step linter 'a b'; step seq 99; finish`, log)
	cmd.Dir, cmd.Env = root, append(cmd.Environ(), "CI=")
	steps, err := cmd.CombinedOutput()
	if err == nil {
		t.Error(".ci/steps has passed, want a failure")
	}

	for name, end := range map[string]string{"the suite": lastLines(out.String()), ".ci/steps": lastLines(string(steps))} {
		for _, p := range planted {
			if !strings.Contains(end, p.want) {
				t.Errorf("%s: %s ends with\n%s\nwant %q", p.dir, name, end, p.want)
			}
		}
		if strings.Contains(end, "TestInnocent") {
			t.Errorf("%s blames a test that has not begun:\n%s", name, end)
		}
	}
	for _, want := range []string{`FAILED: linter a\ b`, "a.go:1:2: unused"} {
		if end := lastLines(string(steps)); !strings.Contains(end, want) {
			t.Errorf(".ci/steps ends with\n%s\nwant %q", end, want)
		}
	}
}

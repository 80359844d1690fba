// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestReport runs go test on a module with a test for each kind of result.
func TestReport(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":              "module github.com/wherry-dev/wherry/sample\n\ngo 1.26\n",
		"good/good_test.go":   "package good\nimport \"testing\"\nfunc TestGood(t *testing.T) { t.Log(\"quiet\"); t.Run(\"a case\", func(*testing.T) {}) }\n",
		"bad/bad_test.go":     "package bad\nimport \"testing\"\nfunc TestBad(t *testing.T) { t.Run(\"one\", func(*testing.T) {}); t.Run(\"two/3\", func(t *testing.T) { t.Error(\"it is wrong\") }) }\nfunc TestSkipped(t *testing.T) { t.Skip(\"with a reason\") }\n",
		"panics/p_test.go":    "package panics\nimport \"testing\"\nfunc TestPanics(t *testing.T) { panic(\"help\") }\n",
		"broken/broken.go":    "package broken\nvar x int = \"text\"\n",
		"bare/bare.go":        "package bare\n",
		"broken/some_test.go": "package broken\n",
	} {
		file := filepath.Join(dir, "sample", name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	r := newReport(&out, false)
	jobs := jobsOf(dir, []step{{dir: "sample", packages: []string{"./good", "./bad", "./panics", "./broken", "./bare"}}})
	if err := (&pool{root: dir, report: r}).run(context.Background(), jobs); err != nil {
		t.Fatal(err)
	}
	r.summarize(0)
	text := out.String()
	for _, want := range []string{
		"ok  \tgithub.com/wherry-dev/wherry/sample/good", "it is wrong", "with a reason", "panic: help", "cannot use \"text\"",
		"3 tests and cases passed, 1 skipped", "3 failed", "wall, s  CPU, s", "  ./sample/good\n",
		"make test PKG=./sample/bad RUN='^TestBad$/^two$/^3$'\n", "make test PKG=./sample/broken\n", "make test PKG=./sample/panics RUN='^TestPanics$'\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report does not contain %q", want)
		}
	}
	for _, noise := range []string{"quiet", "=== RUN", "no test files"} {
		if strings.Contains(text, noise) {
			t.Errorf("the report contains %q", noise)
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}

func TestVerboseFlagShowsPassedTests(t *testing.T) {
	for flag, want := range map[string]string{"-v": "7 crashes\n", "-vet=off": ""} {
		var out bytes.Buffer
		r, j := newReport(&out, false), &job{step: step{testFlags: []string{flag}}}
		r.add(event{job: j, Package: "a", Test: "TestA", Action: "output", Output: "7 crashes\n"})
		r.add(event{job: j, Package: "a", Test: "TestA", Action: "pass"})
		if got := out.String(); got != want {
			t.Errorf("%s: got %q, want %q", flag, got, want)
		}
	}
}

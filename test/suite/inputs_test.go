// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write writes a file. Its time is always the same, so only its content shows a change.
func write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o644))
	must(t, os.Chtimes(name, time.Time{}, time.Unix(1e9, 0)))
}

// TestResultsAreReused runs go test after changes that it does not notice by itself.
func TestResultsAreReused(t *testing.T) {
	dir, programs := t.TempDir(), t.TempDir()
	t.Setenv("USE_EXISTING_CLUSTER", "")
	goCommand, err := exec.LookPath("go")
	must(t, err)
	// Other tests may install programs into the rest of PATH.
	t.Setenv("PATH", filepath.Dir(goCommand)+string(filepath.ListSeparator)+programs)
	file := func(name, text string) func() { return func() { write(t, filepath.Join(dir, name), text) } }
	file("m/go.mod", "module "+modulePath+"/m\n")()
	file("m/inside/a_test.go", `package a; import "testing"; func TestA(*testing.T) {}`)()
	file("m/outside/b_test.go", `package b; import "testing"; const template = "../../template"; func TestB(*testing.T) {}`)()
	file("template", "1")()
	for _, c := range []struct {
		name   string
		change func()
		cached int
	}{
		{"the first run", file("bin/server", "1"), 0},
		{"another output of a build", file("bin/other", "1"), 2},
		{"the server", file("bin/server", "2"), 0},
		{"a file of another module", file("template", "2"), 1},
		{"a file for TestMain", file("m/inside/testdata/bin/crd.yaml", "1"), 0},
		{"a setting", func() { t.Setenv("WHERRY_WITHOUT_CONTROLLERS", "other") }, 0},
		{"a new program", func() { write(t, filepath.Join(programs, "chromium"), "") }, 0},
		{"an existing cluster", func() { t.Setenv("USE_EXISTING_CLUSTER", "true") }, 0},
		{"the same cluster", func() {}, 0},
	} {
		c.change()
		jobs := jobsOf(dir, []step{{dir: "m", flags: []string{"-vet=off", "-skip=TestC"}, packages: []string{"./inside", "./outside"}}})
		must(t, setInputs(t.Context(), dir, filepath.Join(dir, "bin", "server"), jobs))
		var out strings.Builder
		r := newReport(&out, false)
		must(t, (&pool{root: dir, report: r}).run(t.Context(), jobs))
		if r.cached != c.cached || r.passed != 2 {
			t.Errorf("after %s, %d tests passed and %d were cached, want 2 and %d:\n%s", c.name, r.passed, r.cached, c.cached, &out)
		}
	}
}

func TestWhichTestsLeaveTheirFolder(t *testing.T) {
	packages := newReach(root)
	for folder, want := range map[string]bool{
		"test/integration/client":      false,
		"test/integration/tracking":    false,
		"test/apiserver/nodes":         false,
		"test/envtest":                 true, // runs programs other than the server
		"test/integration/conformance": true, // reads a file of the root module
		"test/integration/examples":    true, // builds the examples
		"test/repository":              true,
		"test/release":                 true,
		"test/apiparity":               true,
		"cmd/wherry":                   true,
		"examples/operator/test/e2e":   true,
		"test/operatortest":            true, // only through its imports
		"nowhere":                      true,
	} {
		if got := packages.leavesFolder(folder); got != want {
			t.Errorf("%s: got %t, want %t", folder, got, want)
		}
	}
}

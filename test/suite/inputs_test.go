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

	"github.com/wherry-dev/wherry/internal/expect"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write writes a file with a fixed modification time, so that only its content shows a change.
func write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o644))
	must(t, os.Chtimes(name, time.Time{}, time.Unix(1e9, 0)))
}

// A cached result may be reused only while its inputs are unchanged, including those that go test
// does not track.
func TestResultsAreReused(t *testing.T) {
	dir, programs := t.TempDir(), t.TempDir()
	t.Setenv("USE_EXISTING_CLUSTER", "")
	goCommand, err := exec.LookPath("go")
	must(t, err)
	// Other tests may install programs into the rest of PATH.
	t.Setenv("PATH", filepath.Dir(goCommand)+string(filepath.ListSeparator)+programs)

	writeFile := func(name, text string) { write(t, filepath.Join(dir, name), text) }
	writeFile("m/go.mod", "module "+modulePath+"/m\n")
	writeFile("m/inside/a_test.go", `package a; import "testing"; func TestA(*testing.T) {}`)
	writeFile("m/other/b_test.go", `package b; import "testing"; func TestB(*testing.T) {}`)
	writeFile("template", "1")
	writeFile("bin/server", "1")

	// countCached tests both packages, and returns how many results came from the cache.
	countCached := func() int {
		t.Helper()
		jobs := jobsOf(dir, []step{{
			dir:      "m",
			flags:    []string{"-vet=off", "-skip=TestC"}, // withInputs must extend this -skip
			packages: []string{"./inside", "./other"},
		}})
		must(t, setInputs(t.Context(), dir, filepath.Join(dir, "bin", "server"), jobs))
		var out strings.Builder
		r := newReport(&out, false)
		must(t, (&pool{root: dir, report: r}).run(t.Context(), jobs))
		if len(r.passed) != 2 {
			t.Errorf("%d tests passed, want 2:\n%s", len(r.passed), &out)
		}
		return r.cached
	}
	expect.Equal(t, "cached in the first run", countCached(), 0)

	writeFile("bin/other", "1")
	expect.Equal(t, "cached after unrelated build output", countCached(), 2)

	writeFile("bin/server", "2")
	expect.Equal(t, "cached after a new API server", countCached(), 0)

	writeFile("template", "2")
	expect.Equal(t, "cached after a change outside the module", countCached(), 0)

	writeFile("m/inside/testdata/bin/crd.yaml", "1") // in testdata, bin is not build output
	expect.Equal(t, "cached after new test data", countCached(), 0)

	t.Setenv("WHERRY_WITHOUT_CONTROLLERS", "other")
	expect.Equal(t, "cached after a new environment variable", countCached(), 0)

	write(t, filepath.Join(programs, "chromium"), "")
	expect.Equal(t, "cached after a new program in PATH", countCached(), 0)

	t.Setenv("USE_EXISTING_CLUSTER", "true")
	expect.Equal(t, "cached with an existing cluster", countCached(), 0)
	expect.Equal(t, "cached with the same cluster again", countCached(), 0)
}

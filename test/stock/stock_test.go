// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestPlanIsComplete checks that each package that starts a server runs or has a reason not to, and that omitted tests exist.
func TestPlanIsComplete(t *testing.T) {
	files, err := filepath.Glob("../*/*_test.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no tests found: %v", err)
	}
	sources := map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		sources[filepath.Base(filepath.Dir(file))] += string(text)
	}
	delete(sources, "stock")
	for dir, source := range sources {
		planned := slices.ContainsFunc(suites, func(s suite) bool { return s.dir == dir }) ||
			slices.ContainsFunc(omittedSuites, func(o omission) bool { return o.name == dir })
		if strings.Contains(source, "&envtest.Environment{") && !planned {
			t.Errorf("test/%s starts a server: add it to suites or omittedSuites", dir)
		}
	}
	scenarios, err := os.ReadFile("../bench/stock/server_test.go")
	if err != nil {
		t.Fatal(err)
	}
	sources["bench/stock"] = string(scenarios)
	for _, s := range suites {
		for _, o := range s.omitted {
			if test, _, _ := strings.Cut(o.name, "/"); !strings.Contains(sources[s.dir], "func "+test+"(") {
				t.Errorf("test/%s has no %s to leave out", s.dir, test)
			}
		}
	}
}

func TestMissingProgramsAreExplained(t *testing.T) {
	empty := t.TempDir()
	for _, name := range []string{"PATH", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, empty)
	}
	for folder, want := range map[string]string{"": `"micromamba"`, empty: filepath.Join(empty, "etcd")} {
		t.Setenv(envFolders, folder)
		_, err := findReleases(t.Context(), t.TempDir())
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), howToGet) {
			t.Errorf("%s=%s: %v; want %s and how to get the programs", envFolders, folder, err, want)
		}
	}
}

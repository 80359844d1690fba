// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestModulesShareVersions keeps the suite from compiling client-go once for each module that imports Wherry.
func TestModulesShareVersions(t *testing.T) {
	want := requirements(t, ".")
	if want["k8s.io/client-go"] == "" {
		t.Fatalf("client-go is not among the requirements of the root module: %v", want)
	}
	for _, s := range table {
		got := requirements(t, s.dir)
		if got["github.com/wherry-dev/wherry"] == "" {
			continue
		}
		for module, version := range got {
			if want[module] != "" && want[module] != version {
				t.Errorf("%s has %s %s, the root module %s: use one version", s.dir, module, version, want[module])
			}
		}
	}
}

// requirements returns the versions in the go.mod of a folder, by module path.
func requirements(t *testing.T, folder string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, folder, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	versions := map[string]string{}
	for _, line := range regexp.MustCompile(`(?m)^(?:\t|require )(\S+) (v\S+)`).FindAllStringSubmatch(string(text), -1) {
		versions[line[1]] = line[2]
	}
	return versions
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Modules that import Wherry must use the same dependency versions as the root module. Otherwise
// the suite would compile client-go once for each of them.
func TestModulesShareVersions(t *testing.T) {
	rootVersions := requirements(t, ".")
	if rootVersions["k8s.io/client-go"] == "" {
		t.Fatalf("client-go is not among the requirements of the root module: %v", rootVersions)
	}

	for _, testGroup := range table {
		versions := requirements(t, testGroup.dir)
		if versions["github.com/wherry-dev/wherry"] == "" {
			continue
		}
		for module, version := range versions {
			if rootVersions[module] != "" && rootVersions[module] != version {
				t.Errorf("%s has %s %s, the root module %s: use one version",
					testGroup.dir, module, version, rootVersions[module])
			}
		}
	}
}

// requirements returns the versions in the go.mod of a folder, by module path.
func requirements(t *testing.T, folder string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, folder, "go.mod"))
	must(t, err)

	versions := map[string]string{}
	requirement := regexp.MustCompile(`(?m)^(?:\t|require )(\S+) (v\S+)`)
	for _, match := range requirement.FindAllStringSubmatch(string(text), -1) {
		module, version := match[1], match[2]
		versions[module] = version
	}
	return versions
}

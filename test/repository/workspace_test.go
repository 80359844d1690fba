// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// "make run" builds the example in a workspace with the server. If the library raised a module above
// the server's version, the first run would compile client-go twice. And if the workspace lacked a
// checksum, it would need the checksum database, and change a file of the clone.
func TestExampleSharesTheModulesOfTheServer(t *testing.T) {
	workspace, err := filepath.Abs("examples/replicaset/server.work")
	if err != nil {
		t.Fatal(err)
	}
	checksums := readText(t, workspace+".sum")

	ofExample := moduleVersions(t, workspace, "examples/replicaset")
	ofServer := moduleVersions(t, "off", "test/apiserver")

	shared := 0
	for path, version := range ofExample {
		if want, isShared := ofServer[path]; isShared {
			shared++
			if version != want {
				t.Errorf("the example gets %s %s, want the server's %s", path, version, want)
			}
		}
	}
	checkFoundAtLeast(t, "shared modules", shared, 20)
	if readText(t, workspace+".sum") != checksums {
		t.Errorf("%s.sum lacked checksums; commit the ones that the go command has just added", workspace)
	}
}

// moduleVersions returns the version of each module that the program in dir is built from.
func moduleVersions(t *testing.T, workspace, dir string) map[string]string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "-C", dir, "list", "-deps", "-f={{with .Module}}{{.Path}} {{.Version}}{{end}}")
	cmd.Env = append(cmd.Environ(), "GOWORK="+workspace, "GOFLAGS=-mod=readonly")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list the modules of %s: %v", dir, err)
	}

	versions := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		versions[path] = version
	}
	return versions
}

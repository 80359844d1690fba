// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"path/filepath"
	"testing"
)

// With -trimpath, a file's name has no directory of this machine. test/release covers vendoring.
func TestLocateWithTrimpath(t *testing.T) {
	project := t.TempDir()
	clone := filepath.Join(project, "my wherry", "test")
	want := filepath.Join(clone, "apiserver")
	must(t, os.MkdirAll(want, 0o700))
	write(t, want, files("one"))
	write(t, clone, map[string]string{"go.mod": "module " + self})
	write(t, project, map[string]string{
		"go.mod": "module a\ngo 1.26\nrequire " + self + " v0.1.0\nreplace " + self + ` => "./my wherry/test"`,
	})

	for dir, prefix := range map[string]string{project: self + "@v0.1.0", clone: self} {
		t.Chdir(dir)
		if got := locate(t.Context(), prefix+"/envtest/program/locate.go").folder; got != want {
			t.Errorf("in %s: got %q, want %q", dir, got, want)
		}
	}
}

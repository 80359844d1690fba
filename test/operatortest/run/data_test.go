// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// "make run DATA=DIR" chooses the data directory, which the Makefile passes on in an environment
// variable.
func TestDataDir(t *testing.T) {
	home, project := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(project)
	defaultDir := filepath.Join(project, ".wherry")

	tests := map[string]struct{ variable, wantDir string }{
		"empty":    {variable: "", wantDir: defaultDir},
		"absolute": {variable: home, wantDir: home},
		"tilde":    {variable: "~/data", wantDir: filepath.Join(home, "data")},
		"relative": {variable: "my data", wantDir: filepath.Join(project, "my data")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv(dataVariable, tc.variable)

			dir, err := dataDir()

			harness.Must(t, err)
			expect.Equal(t, "directory", dir, tc.wantDir)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// "make run DATA=DIR" chooses the data directory, which the Makefile passes on in an environment
// variable. An older Makefile does not, so the user is warned if MAKEFLAGS shows that DATA was
// given.
func TestDataDir(t *testing.T) {
	home, project := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(project)
	defaultDir := filepath.Join(project, ".wherry")

	tests := map[string]struct {
		variable      string
		variableUnset bool
		makeflags     string
		wantDir       string
		wantWarning   bool
	}{
		"empty":    {variable: "", wantDir: defaultDir},
		"absolute": {variable: home, wantDir: home},
		"tilde":    {variable: "~/data", wantDir: filepath.Join(home, "data")},
		"relative": {
			variable: "my data", makeflags: ` -- DATA=my\ data`,
			wantDir: filepath.Join(project, "my data"),
		},
		"older Makefile": {
			variableUnset: true, makeflags: " -- METADATA=a", // only ends with DATA
			wantDir: defaultDir,
		},
		"older Makefile with DATA": {
			variableUnset: true, makeflags: " -- DATA=a",
			wantDir: defaultDir, wantWarning: true,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("MAKEFLAGS", tc.makeflags)
			t.Setenv(dataVariable, tc.variable)
			if tc.variableUnset {
				harness.Must(t, os.Unsetenv(dataVariable))
			}
			var warning strings.Builder

			dir, err := dataDir(&warning)

			harness.Must(t, err)
			expect.Equal(t, "directory", dir, tc.wantDir)
			expect.Equal(t, "has a warning", warning.Len() > 0, tc.wantWarning)
		})
	}
}

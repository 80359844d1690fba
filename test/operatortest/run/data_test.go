// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDataDir(t *testing.T) {
	home, project := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(project)
	usual := filepath.Join(project, ".wherry")
	for name, c := range map[string]struct {
		value, makeflags, want string
		unset, warns           bool
	}{
		"empty":                    {want: usual},
		"relative":                 {value: "my data", makeflags: ` -- DATA=my\ data`, want: filepath.Join(project, "my data")},
		"absolute":                 {value: home, want: home},
		"tilde":                    {value: "~/data", want: filepath.Join(home, "data")},
		"older Makefile":           {unset: true, makeflags: " -- METADATA=a", want: usual},
		"older Makefile with DATA": {unset: true, makeflags: " -- DATA=a", want: usual, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("MAKEFLAGS", c.makeflags)
			t.Setenv(dataVariable, c.value)
			if c.unset {
				if err := os.Unsetenv(dataVariable); err != nil {
					t.Fatal(err)
				}
			}
			var warning strings.Builder
			if got, err := dataDir(&warning); err != nil || got != c.want || (warning.Len() > 0) != c.warns {
				t.Errorf("got %q, %v and the warning %q; want %q, warns=%t", got, err, &warning, c.want, c.warns)
			}
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestWrongArgumentsAreRefusedAtOnce(t *testing.T) {
	for args, want := range map[string]string{
		"-only nothing stray -resources 15": `unexpected argument "stray"`,
		"-only nothing":                     `the rows are "operator: CreateOrUpdate", `,
		"-only nothing -table missing.md":   "missing.md",
		"-only nothing -readme go.mod":      "has no place for the table",
		"-only nothing -resources 14":       "at least 15",
	} {
		if err := run(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

// A full benchmark takes many minutes, so wrong arguments must fail before it starts.
func TestWrongArgumentsAreRefusedAtOnce(t *testing.T) {
	// "-only nothing" matches no row, so that nothing is measured even if a check is missing.
	tests := map[string]struct{ args, wantErr string }{
		"positional argument": {
			args:    "-only nothing stray -resources 15",
			wantErr: `unexpected argument "stray"`,
		},
		"unknown row": {
			args:    "-only nothing",
			wantErr: `the rows are "operator: CreateOrUpdate", `,
		},
		"missing page": {
			args:    "-only nothing -table missing.md",
			wantErr: "missing.md",
		},
		"page without markers for the table": {
			args:    "-only nothing -readme go.mod",
			wantErr: "has no place for the table",
		},
		"too few resources": {
			args:    "-only nothing -resources 14",
			wantErr: "at least 15",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := run(strings.Fields(test.args))

			if err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("bench %s: got error %v, want one with %q", test.args, err, test.wantErr)
			}
		})
	}
}

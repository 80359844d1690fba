// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A wrong command line fails before kubectl, which is "false" here, could fail.
func TestWrongArgumentsChangeNothing(t *testing.T) {
	tests := map[string]struct{ args, wantErr string }{
		"no subcommand":      {"", "usage:"},
		"unknown subcommand": {"remove empty.yaml shop false", "usage:"},
		"unknown flag":       {"deploy --force empty.yaml shop false", "usage:"},
		"no project":         {"undeploy empty.yaml", "usage:"},
		"no kubectl":         {"deploy empty.yaml shop", "usage:"},
		"stray argument":     {"chart dist", "usage:"},
		"missing file":       {"undeploy missing.yaml shop false", "missing.yaml"},
		"empty rendering":    {"deploy empty.yaml shop false", "empty.yaml has no objects"},
	}
	t.Chdir(t.TempDir())
	if err := os.WriteFile("empty.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}

	for name, tc := range tests {
		err := run(t.Context(), strings.Fields(tc.args))

		expect.Contains(t, name, fmt.Sprint(err), tc.wantErr)
	}
}

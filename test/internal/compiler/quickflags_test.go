// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A new project must find the packages that it shares with the API server in the build cache. So
// the quick flags must change none of them.
func TestQuickFlagsSpareWhatOperatorsImport(t *testing.T) {
	for _, tc := range []struct {
		name, dir   string
		command     []string
		wantChanged bool
	}{
		{name: "a new project with its tests", dir: "examples/operator", command: []string{"test", "./..."}},
		{name: "the library", dir: ".", command: []string{"build", "./..."}},
		{name: "the API server", dir: "test/apiserver", command: []string{"build", "./storage/file"}, wantChanged: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// With -a and -n, the go command prints each call of the compiler, and runs none.
			cmd := exec.CommandContext(t.Context(), "go", tc.command...)
			cmd.Dir = "../../../" + tc.dir
			cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOFLAGS=-a -n -vet=off -buildvcs=false "+QuickFlags())

			calls, err := cmd.CombinedOutput()

			expect.ErrorIs(t, "error of the go command", err, nil)
			expect.Equal(t, "is a package changed", strings.Contains(string(calls), " -l -dwarf=false "), tc.wantChanged)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Single-threaded compilers must still use all cores, and the user's GOMAXPROCS wins.
func TestUseOneThreadEach(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	for _, tc := range []struct {
		name, variable string
		cores          int
		wantArgs       string
		wantOneThread  bool
	}{
		{name: "two cores", cores: 2, wantArgs: "go build -p=2 .", wantOneThread: true},
		{name: "many cores", cores: 16, wantArgs: "go build ."},
		{name: "set by the user", variable: "2", cores: 2, wantArgs: "go build ."},
	} {
		t.Setenv("GOMAXPROCS", tc.variable)
		runtime.GOMAXPROCS(tc.cores)
		cmd := exec.Command("go", "build", ".")

		UseOneThreadEach(cmd)

		expect.Equal(t, tc.name+": arguments", strings.Join(cmd.Args, " "), tc.wantArgs)
		expect.Equal(t, tc.name+": has one thread", slices.Contains(cmd.Env, "GOMAXPROCS=1"), tc.wantOneThread)
	}
}

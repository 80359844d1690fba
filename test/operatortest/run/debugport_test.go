// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// make run keeps the address of its debug page across restarts, unless another program has it. The
// user's own arguments come last, so they still win.
func TestDebugPagePrefersAFixedPort(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(t, err)
	fixed := other.Addr().String()
	args := []string{anyDebugPort, debugFlag + "0"}

	expect.Equal(t, "arguments while the port is taken", preferDebugAddress(args, fixed), args)

	harness.Must(t, other.Close())
	expect.Equal(t, "arguments while the port is free", preferDebugAddress(args, fixed), []string{debugFlag + fixed, debugFlag + "0"})
	expect.Equal(t, "arguments without the flag", preferDebugAddress([]string{"--zap-devel"}, fixed), []string{"--zap-devel"})
}

func TestEachDataDirectoryHasItsOwnDebugPort(t *testing.T) {
	shop := debugAddress("/shop/.wherry")

	expect.Equal(t, "address at the next start", debugAddress("/shop/.wherry"), shop)
	expect.Equal(t, "another project has the same address", debugAddress("/blog/.wherry") == shop, false)
}

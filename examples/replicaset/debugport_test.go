// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// make run keeps the address of its debug page across restarts, unless another program has it.
func TestSamplePrefersAFixedDebugPort(t *testing.T) {
	other, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	fixed := other.Addr().String()
	addressWith := func(args ...string) string {
		s := parse(t, args...)
		s.preferFixedDebugPort(fixed)
		return s.manager().PprofBindAddress
	}

	expect.Equal(t, "address while the port is taken", addressWith("--sample"), anyPort)

	expect.Equal(t, "error of Close", other.Close(), nil)
	expect.Equal(t, "address while the port is free", addressWith("--sample"), fixed)
	expect.Equal(t, "address that the user chose", addressWith("--sample", "--pprof-bind-address=0"), "0")
	expect.Equal(t, "address without the sample", addressWith(), anyPort)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// make run keeps the port of its debug page across restarts, and another project gets another one.
func TestEachDataDirectoryHasItsOwnDebugPort(t *testing.T) {
	shop := debugPortVariable("/shop/.wherry")

	expect.Equal(t, "variable at the next start", debugPortVariable("/shop/.wherry"), shop)
	expect.Equal(t, "another project has the same port", debugPortVariable("/blog/.wherry") == shop, false)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"net"
	"testing"
)

// TestLookup shows what happens if a reconciler in TestFaults connects to a real database.
func TestLookup(t *testing.T) {
	if net.DefaultResolver.Dial == nil {
		t.Fatal("the process has the system's resolver")
	}
	t.Log(net.DefaultResolver.LookupHost(t.Context(), "database.invalid."))
}

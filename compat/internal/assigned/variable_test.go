// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package assigned

import (
	"fmt"
	"net"
	"testing"
	"time"
)

// A variable of an interface type can hold a value for which == panics.
func TestEachValueCanBeHandedOverTwice(t *testing.T) {
	type wrapper struct{ fmt.Stringer }
	for name, value := range map[string]fmt.Stringer{
		"comparable":         time.Minute,
		"nil":                nil,
		"slice":              net.IPv6loopback,
		"slice in a wrapper": wrapper{net.IPv6loopback},
	} {
		var here, behind fmt.Stringer = time.Second, time.Second
		Share(&here, &behind)

		here = value
		HandOver()
		HandOver()

		if fmt.Sprint(behind) != fmt.Sprint(value) {
			t.Errorf("%s: got %v, want %v", name, behind, value)
		}
	}
}

// A program may assign to the variable behind instead.
func TestUnchangedVariableIsNotHandedOver(t *testing.T) {
	here, behind := 1, 1
	Share(&here, &behind)

	behind = 2
	HandOver()

	if behind != 2 {
		t.Errorf("got %d, want 2", behind)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Every make run logs this hint although nothing is wrong, so it must not read like a failure.
func TestHintAboutLoopbackNamesNoError(t *testing.T) {
	got := loopbackLimit("127.0.0.1:9443")

	expect.Equal(t, "hint", got, ", unless it runs in a container (as with kind) or remotely")
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"encoding/base64"
	"errors"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A short value that is not UTF-8 is redacted as a webhook quotes it, but its bytes must not match
// inside an ordinary character.
func TestShortBinaryValueIsRedactedOnlyAsQuoted(t *testing.T) {
	const secondHalfOfUmlaut = "\xbcb"
	secret := jsontree.Object{"data": jsontree.Object{"key": base64.StdEncoding.EncodeToString([]byte(secondHalfOfUmlaut))}}

	err := WithoutValues(errors.New("denied the request: \ufffdb überprüfen"), secret)

	expect.Equal(t, "message", err.Error(), "denied the request: [redacted] überprüfen")
}

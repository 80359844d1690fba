// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlstream

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A last line without a line end is read, also if it exactly fills the reader's buffer.
func TestLastLineWithoutLineEnd(t *testing.T) {
	const key = "last: "
	for _, length := range []int{4095, 4096, 4097, 8192} {
		value := strings.Repeat("x", length-len(key))

		documents, err := Decode[map[string]string]([]byte("first: a\n" + key + value))

		if err != nil || len(documents) != 1 {
			t.Fatalf("a line of %d bytes: got %d documents and %v, want one document", length, len(documents), err)
		}
		expect.Equal(t, fmt.Sprintf("the value's length in a line of %d bytes", length), len((*documents[0])["last"]), len(value))
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A last line without a line end is read, also if it exactly fills the decoder's buffer.
func TestLastLineWithoutLineEnd(t *testing.T) {
	for _, length := range []int{4095, 4096, 4097, 8192} {
		const start = "kind: Last # "
		lastLine := start + strings.Repeat("x", length-len(start))

		objects, _, err := readFolderWith(t, map[string]string{"a.yaml": "kind: First\n---\n" + lastLine})
		if err != nil {
			t.Fatal(err)
		}

		expect.Equal(t, fmt.Sprintf("objects with a last line of %d bytes", length), objects, []string{"First", "Last"})
	}
}

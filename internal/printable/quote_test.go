// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package printable

import (
	"testing"
)

func TestOnlyControlCharactersAreEscaped(t *testing.T) {
	for _, c := range []struct{ text, quoted, line string }{
		{"a\tä 世\\", "a\tä 世\\", "a\tä 世\\"},
		{"\x00\r\x1b\x7f", `\u0000\u000d\u001b\u007f`, `\u0000\u000d\u001b\u007f`},
		{"\u009b\u061c\u202e", `\u009b\u061c\u202e`, `\u009b\u061c\u202e`},
		{"\n\u2028\u2029\n", "\n\u2028\u2029\n", `\n\u2028\u2029\n`},
	} {
		if Quote(c.text) != c.quoted || Line(c.text) != c.line {
			t.Errorf("%q: got %q and %q, want %q and %q", c.text, Quote(c.text), Line(c.text), c.quoted, c.line)
		}
	}
}

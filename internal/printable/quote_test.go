// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package printable

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Quote escapes the characters that could manipulate a terminal. Line also escapes line breaks.
// Below, "\u009b" in double quotes is the character, and `\u009b` in backquotes is its escape.
func TestOnlyControlCharactersAreEscaped(t *testing.T) {
	tests := map[string]struct{ text, wantQuote, wantLine string }{
		"letters, tabs and backslashes stay": {
			text:      "a\tä 世\\",
			wantQuote: "a\tä 世\\",
			wantLine:  "a\tä 世\\",
		},
		"ASCII controls are escaped": {
			text:      "\x00\r\x1b\x7f",
			wantQuote: `\u0000\u000d\u001b\u007f`,
			wantLine:  `\u0000\u000d\u001b\u007f`,
		},
		"C1 and text direction controls are escaped": {
			text:      "\u009b\u061c\u202e",
			wantQuote: `\u009b\u061c\u202e`,
			wantLine:  `\u009b\u061c\u202e`,
		},
		"line and paragraph breaks are escaped only by Line": {
			text:      "\n\u2028\u2029\n",
			wantQuote: "\n\u2028\u2029\n",
			wantLine:  `\n\u2028\u2029\n`,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "Quote", Quote(tc.text), tc.wantQuote)
			expect.Equal(t, "Line", Line(tc.text), tc.wantLine)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package printable

import (
	"fmt"
	"strings"
	"unicode"
)

// Quote replaces control characters, including bidirectional ones, with escapes such as \u001b, but
// preserves line feeds and tabs. Because these are JSON escapes, JSON text keeps its meaning.
func Quote(text string) string {
	var out strings.Builder
	out.Grow(len(text))
	for _, r := range text {
		isControl := unicode.IsControl(r) && r != '\n' && r != '\t'
		changesDirection := r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)
		if isControl || changesDirection {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

var lineBreaks = strings.NewReplacer("\n", `\n`, "\u2028", `\u2028`, "\u2029", `\u2029`)

// Line is like Quote, but also escapes line breaks, so that the result is a single line.
func Line(text string) string { return lineBreaks.Replace(Quote(text)) }

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package progress

import (
	"io"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// On a terminal, a progress line is erased by the next write or by Clear. A file keeps all lines.
func TestWriter(t *testing.T) {
	// All but "ok" are progress lines, which are recognized by their prefix.
	lines := []string{"... one\n", "... two\n", "ok\n", "building the API server program: package 3\n"}
	shownThenErased := func(text string) string { return wrapOff + text + wrapOn + erase }
	tests := map[string]struct {
		terminal bool
		want     string
	}{
		"file": {want: strings.Join(lines, "")},
		"terminal": {
			terminal: true,
			want: shownThenErased("... one") + shownThenErased("... two") + "ok\n" +
				shownThenErased("building the API server program: package 3"),
		},
	}
	for name, tc := range tests {
		var out strings.Builder
		w := &Writer{out: &out, terminal: tc.terminal}

		for _, line := range lines {
			n, err := io.WriteString(w, line)
			expect.ErrorIs(t, name+": Write", err, nil)
			expect.Equal(t, name+": bytes written", n, len(line))
		}
		w.Clear()

		expect.Equal(t, name+": output", out.String(), tc.want)
	}
}

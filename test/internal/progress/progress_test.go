// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package progress

import (
	"io"
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	lines := []string{"... one\n", "... two\n", "ok\n", "building the API server program: package 3\n"}
	erased := func(line string) string { return wrapOff + strings.TrimSpace(line) + wrapOn + erase }
	for terminal, want := range map[bool]string{
		false: strings.Join(lines, ""),
		true:  erased(lines[0]) + erased(lines[1]) + "ok\n" + erased(lines[3]),
	} {
		var out strings.Builder
		w := &Writer{out: &out, terminal: terminal}
		for _, line := range lines {
			if n, err := io.WriteString(w, line); err != nil || n != len(line) {
				t.Errorf("wrote %d bytes of %q: %v", n, line, err)
			}
		}
		w.Clear()
		if out.String() != want {
			t.Errorf("terminal %t: got %q, want %q", terminal, &out, want)
		}
	}
}

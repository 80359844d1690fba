// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
)

// mergeBeforeAppended retries the merge of a Makefile to which the user has appended their own
// targets. If the new scaffold also adds lines at the end, git sees two insertions in the same
// place and reports a conflict. To avoid this, mergeBeforeAppended merges the file without the
// user's appended lines, and then puts them back.
//
// own is the user's file, base the old scaffold's, and fresh the new scaffold's. ok is false if the
// merge still isn't clean.
func mergeBeforeAppended(ctx context.Context, scratch string, own, base, fresh []byte) (merged []byte, ok bool) {
	// Try the new scaffold's last line first, because the user may have copied it already.
	end := endOfLastLine(own, fresh)
	if end < 0 {
		end = endOfLastLine(own, base)
	}
	if end < 0 {
		return nil, false
	}

	merged, clean, err := mergeText(ctx, scratch, own[:end], base, fresh)
	return append(merged, own[end:]...), err == nil && clean
}

// endOfLastLine looks for the last line of scaffold in own, the user's file. It returns the offset
// just past that line, or -1 if it is missing.
func endOfLastLine(own, scaffold []byte) int {
	scaffold = bytes.TrimRight(scaffold, "\r\n")
	lastLine := scaffold[bytes.LastIndexByte(scaffold, '\n')+1:]

	end := 0
	for line := range bytes.Lines(own) {
		end += len(line)
		if bytes.Equal(bytes.TrimRight(line, "\r\n"), lastLine) {
			return end
		}
	}
	return -1
}

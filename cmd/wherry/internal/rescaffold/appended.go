// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
)

// mergeBeforeAppended merges a Makefile with the user's appended lines set aside, and then puts
// them back. Otherwise, they would conflict with any line that the new scaffold adds to its last
// recipe. ok is false if the merge still isn't clean.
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

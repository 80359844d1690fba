// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
)

// mergeBeforeAppended merges a Makefile without what the user has appended, and then puts that
// back. git would see a conflict between it and a new last line of the scaffold's last recipe. ok
// is false if that does not give a clean merge.
func mergeBeforeAppended(ctx context.Context, scratch string, own, base, fresh []byte) (merged []byte, ok bool) {
	end := endOfLastLine(own, fresh) // the user may have copied the fix already
	if end < 0 {
		end = endOfLastLine(own, base)
	}
	if end < 0 {
		return nil, false
	}

	merged, clean, err := mergeText(ctx, scratch, own[:end], base, fresh)
	return append(merged, own[end:]...), err == nil && clean
}

// endOfLastLine returns the offset in own that follows the last line of scaffold, or -1.
func endOfLastLine(own, scaffold []byte) int {
	scaffold = bytes.TrimRight(scaffold, "\r\n")
	last := scaffold[bytes.LastIndexByte(scaffold, '\n')+1:]

	end := 0
	for line := range bytes.Lines(own) {
		end += len(line)
		if bytes.Equal(bytes.TrimRight(line, "\r\n"), last) {
			return end
		}
	}
	return -1
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"bytes"
	"strconv"
	"strings"
)

// A blockJoiner joins each multi-line log entry into a single line. zap and slog quote values that
// contain line breaks, such as stack traces, but klog prints them as a block:
//
//	"Observed a panic" stack=<
//		goroutine 1 [running]:
//	 > controller="website"
type blockJoiner struct {
	onEntry func([]byte)
	head    []byte   // the entry up to the open block, or nil outside a block
	block   []string // the lines of that block so far
}

func (j *blockJoiner) addLine(line []byte) {
	if j.head != nil {
		if text, isInBlock := bytes.CutPrefix(line, []byte("\t")); isInBlock {
			j.block = append(j.block, string(text))
			return
		}

		joined := j.closeBlock()
		if rest, endsBlock := bytes.CutPrefix(line, []byte(" >")); endsBlock {
			line = append(joined, rest...)
		} else {
			j.onEntry(joined) // it only looked like the start of a block
		}
	}

	if bytes.HasSuffix(line, []byte("=<")) {
		j.head = bytes.Clone(bytes.TrimSuffix(line, []byte("<")))
		return
	}
	j.onEntry(line)
}

// closeBlock returns the entry so far, with the block as a quoted value.
func (j *blockJoiner) closeBlock() []byte {
	joined := strconv.AppendQuote(j.head, strings.Join(j.block, "\n"))
	j.head = nil
	j.block = nil
	return joined
}

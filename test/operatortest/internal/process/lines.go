// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"io"
)

// Lines returns a writer that calls onLine for each complete line, without the newline.
func Lines(onLine func([]byte)) io.Writer { return &lineWriter{onLine: onLine} }

type lineWriter struct {
	onLine  func([]byte)
	pending []byte // the start of a line whose newline has not arrived yet
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.pending = append(w.pending, p...)
	for {
		text, rest, complete := bytes.Cut(w.pending, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		w.pending = rest
		w.onLine(text)
	}
}

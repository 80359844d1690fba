// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"io"
	"slices"
)

// probeFilter passes on the operator's output without the repetitions of a failed health check. Start asks 20 times a second whether
// the operator is ready, and the operator logs each time that it is not. A line about other checks or another reason is no repetition.
type probeFilter struct {
	out     io.Writer
	seen    []string // what has followed the message
	midLine bool     // the last write has ended within a line, whose rest must follow
}

func (f *probeFilter) Write(p []byte) (int, error) {
	var kept []byte
	for line := range bytes.Lines(p) {
		_, details, isFailure := bytes.Cut(line, []byte("healthz check failed"))
		isWhole := !f.midLine && bytes.HasSuffix(line, []byte("\n"))
		f.midLine = !bytes.HasSuffix(line, []byte("\n"))
		if isFailure && isWhole {
			if slices.Contains(f.seen, string(details)) {
				continue
			}
			f.seen = append(f.seen, string(details))
		}
		kept = append(kept, line...)
	}
	_, err := f.out.Write(kept)
	return len(p), err
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"bytes"
	"io"
	"slices"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// A probeFilter forwards the operator's output, but drops repeated log lines about a failed health
// check. Start polls the readiness probe 20 times a second, and the operator logs every failure. A
// line that names other checks or another reason does not count as a repetition.
type probeFilter struct {
	out     io.Writer
	seen    []string // the text after "healthz check failed" in each forwarded line
	midLine bool     // the previous write ended in the middle of a line
}

func (f *probeFilter) Write(p []byte) (int, error) {
	var filtered []byte
	for line := range bytes.Lines(p) {
		_, details, isFailure := bytes.Cut(line, []byte(testcontract.HealthCheckFailed))
		isWhole := !f.midLine && bytes.HasSuffix(line, []byte("\n"))
		f.midLine = !bytes.HasSuffix(line, []byte("\n"))

		// Drop only whole lines. A line that is split across writes is always forwarded.
		if isFailure && isWhole {
			if slices.Contains(f.seen, string(details)) {
				continue
			}
			f.seen = append(f.seen, string(details))
		}
		filtered = append(filtered, line...)
	}

	_, err := f.out.Write(filtered)
	return len(p), err
}

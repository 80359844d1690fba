// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"io"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// probeFilter drops a log line that repeats an earlier failure of a health check. The leading
// numbers stand for timestamps.
func TestRepeatedHealthChecksAreLeftOut(t *testing.T) {
	var got strings.Builder
	filter := &probeFilter{out: &got}

	for _, part := range []string{
		"1 healthz check failed a\n2 healthz check failed a\nother\n",
		"3 healthz check failed a\n",
		"4 healthz check failed b\n",     // Another check has failed.
		"5 ", "healthz check failed a\n", // A line that is split across writes is never dropped.
		"no end",
	} {
		_, err := io.WriteString(filter, part)
		harness.Must(t, err)
	}

	expect.Equal(t, "filtered log", got.String(), `1 healthz check failed a
other
4 healthz check failed b
5 healthz check failed a
no end`)
}

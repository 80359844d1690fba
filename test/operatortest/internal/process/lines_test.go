// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"io"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A pipe can split a line, such as an audit event, at any byte.
func TestLinesAreWhole(t *testing.T) {
	var got []string
	writer := Lines(func(line []byte) { got = append(got, string(line)) })

	for _, part := range []string{"fir", "st\nsecond\n", "no end"} {
		_, err := io.WriteString(writer, part)
		expect.ErrorIs(t, "write "+part, err, nil)
	}

	expect.Equal(t, "lines", got, []string{"first", "second"})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// watchBody passes a watch's events through and records their resourceVersion. That must work
// wherever a Read splits an event, because a JSON decoder's buffer size depends on the Go version.
func TestWatchNotesVersionsWithAnyBuffer(t *testing.T) {
	const event = `{"type":"ADDED","object":{"metadata":{"name":"a","resourceVersion":"1234567890123456789"}}}`
	for size := 1; size <= len(event); size++ {
		recorded := newTraffic(plan{}) // without a fault
		body := &watchBody{ReadCloser: io.NopCloser(strings.NewReader(event)), traffic: recorded}

		var forwarded strings.Builder
		_, err := io.CopyBuffer(&forwarded, body, make([]byte, size))

		name := fmt.Sprintf("reads of %d bytes", size)
		expect.ErrorIs(t, name, err, nil)
		expect.Equal(t, name+": event", forwarded.String(), event)
		expect.Equal(t, name+": resourceVersion", recorded.version, 1234567890123456789)
	}
}

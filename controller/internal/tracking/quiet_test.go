// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Only the event that covers exactly a quiet write is dropped, whether it comes before the response or
// after it. Each write is based on version 1.
func TestOnlyTheEventOfAQuietWriteIsDropped(t *testing.T) {
	tests := map[string]struct {
		written       []string // the result of each write
		from, to      string
		wantDelivered bool
	}{
		"the write":                    {written: []string{"2"}, from: "1", to: "2"},
		"one of two competing writes":  {written: []string{"2", ""}, from: "1", to: "2"},
		"somebody else was faster":     {written: []string{""}, from: "1", to: "2", wantDelivered: true},
		"a relist adds a later change": {written: []string{"2"}, from: "1", to: "3", wantDelivered: true},
		"a relist adds an earlier one": {written: []string{"2"}, from: "0", to: "2", wantDelivered: true},
		"no write":                     {from: "1", to: "2", wantDelivered: true},
	}
	version := func(v string) *metav1.PartialObjectMetadata {
		return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: "secret", ResourceVersion: v}}
	}

	for name, tc := range tests {
		for responsesBeforeEvent := range len(tc.written) + 1 {
			var quiet quietWrites
			var ends []func()
			for _, written := range tc.written {
				end := quiet.begin(objectVersion{"secret", "1"})
				ends = append(ends, func() { end(written) })
			}

			for _, end := range ends[:responsesBeforeEvent] {
				end()
			}
			delivered := false
			if !quiet.holdsBack(event.UpdateEvent{ObjectOld: version(tc.from), ObjectNew: version(tc.to)}, func() { delivered = true }) {
				delivered = true
			}
			for _, end := range ends[responsesBeforeEvent:] {
				end()
			}

			expect.Equal(t, fmt.Sprintf("%s, after %d responses: delivered", name, responsesBeforeEvent), delivered, tc.wantDelivered)
		}
	}
}

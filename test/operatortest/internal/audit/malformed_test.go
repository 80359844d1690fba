// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Status 400 and 500 have many causes. Only one that lies in the object may fail CheckSpecs.
func TestOnlyMalformedObjectsAreRecorded(t *testing.T) {
	const duplicatePort = "failed to create typed patch object (default/a; /v1, Kind=Service): .spec.ports: duplicate entries for key"
	tests := map[string]struct {
		code                 int
		message, subresource string
		want                 int
	}{
		"duplicate port":   {code: 500, message: duplicatePort, want: 1},
		"empty quantity":   {code: 400, message: `Pod in version "v1" cannot be handled as a Pod: quantities must match`, want: 1},
		"malformed status": {code: 500, message: duplicatePort, subresource: "status"},
		"denial":           {code: 400, message: `admission webhook "a.example.com" denied the request: not today`},
		"webhook is down":  {code: 500, message: `Internal error occurred: failed calling webhook "a.example.com"`},
	}
	for name, tc := range tests {
		var event Event
		event.ResponseStatus.Code = tc.code
		event.ResponseStatus.Message = tc.message
		event.ObjectRef.Subresource = tc.subresource
		recorder := &Recorder{}

		recorder.malformed.note(event)

		expect.Equal(t, name+": recorded writes", len(recorder.MalformedWrites()), tc.want)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func objectAtVersion(version string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: "a", ResourceVersion: version}}
}

func versionChange(from, to string) event.UpdateEvent {
	return event.UpdateEvent{ObjectOld: objectAtVersion(from), ObjectNew: objectAtVersion(to)}
}

// The controller writes the status of an object at version 5, and the server responds with version
// 6. The filter drops exactly the update from 5 to 6. Any other may include somebody else's change.
func TestOnlyTheOwnWriteIsDropped(t *testing.T) {
	ofAnotherObject := versionChange("5", "6")
	ofAnotherObject.ObjectOld.SetUID("b")
	ofAnotherObject.ObjectNew.SetUID("b")
	const briefly = maxAnswerWait / 2
	tests := map[string]struct {
		event         event.UpdateEvent
		responseDelay time.Duration // how long after the event the response arrives
		writeFails    bool          // or changes nothing, so the version stays 5
		wantDropped   bool
	}{
		"own write":        {event: versionChange("5", "6"), wantDropped: true},
		"delayed response": {event: versionChange("5", "6"), responseDelay: briefly, wantDropped: true},

		"response comes too late":     {event: versionChange("5", "6"), responseDelay: time.Minute},
		"merged with a later change":  {event: versionChange("5", "7")},
		"merged with an earlier one":  {event: versionChange("4", "6")},
		"next change":                 {event: versionChange("6", "7")},
		"resync":                      {event: versionChange("5", "5")},
		"another object":              {event: ofAnotherObject},
		"change after a failed write": {event: versionChange("5", "6"), writeFails: true},
		"resync after a failed write": {event: versionChange("5", "5"), writeFails: true},
		"somebody else wrote first":   {event: versionChange("5", "6"), writeFails: true, responseDelay: briefly},
	}
	for name, test := range tests {
		synctest.Test(t, func(t *testing.T) {
			filter := New()
			written := objectAtVersion("5")
			endWrite := filter.Begin(written)
			time.AfterFunc(test.responseDelay, func() {
				if !test.writeFails {
					written.ResourceVersion = "6"
				}
				endWrite()
			})
			synctest.Wait()

			dropped := !filter.Update(test.event)
			expect.Equal(t, name+": the event is dropped", dropped, test.wantDropped)

			time.Sleep(test.responseDelay)
			synctest.Wait()
			outdated := filter.IsOutdated(objectAtVersion("5"))
			expect.Equal(t, name+": version 5 is outdated", outdated, !test.writeFails)
		})
	}
}

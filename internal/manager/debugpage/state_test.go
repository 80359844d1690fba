// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// The outcome of the latest run stays in the state until a worker takes the object again.
func TestQueuedObjectKeepsItsOutcome(t *testing.T) {
	failed := failing("x/failed", "no disk")
	waiting := debugpage.Object{Name: "x/waiting", Runs: []debugpage.Run{{Waiting: "Busy: try later"}}}
	failed.NextRun, waiting.NextRun = time.Now(), time.Now()
	page := pageOf(failed, waiting)

	contains(t, words(page, overviewPath), "x/failed a error, waits for a worker")
	contains(t, words(page, "a/x/failed"), "State: error, waits for a worker.")
	contains(t, words(page, "a/x/waiting"), "State: waiting: Busy, waits for a worker.")
}

func TestDeletionTimestampReadsAsARequest(t *testing.T) {
	const grace, timestamp = "metadata.deletionGracePeriodSeconds", "metadata.deletionTimestamp"
	tests := map[string]struct {
		cause debugpage.Cause
		want  string
	}{
		"pod": {
			cause: debugpage.Cause{Kind: "Pod", Object: "x/p", Fields: []string{grace, timestamp}},
			want:  "deletion requested for Pod p done",
		},
		"the reconciled object": {
			cause: debugpage.Cause{Kind: "Site", Object: "x/web", Fields: []string{grace, timestamp}},
			want:  "deletion requested for Site done",
		},
		"with another field": {
			cause: debugpage.Cause{Kind: "Pod", Object: "x/p", Fields: []string{grace, timestamp, "spec"}},
			want:  "deletion requested for Pod p: spec done",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			tc.cause.Event, tc.cause.Count = "updated", 1
			runs := []debugpage.Run{run(time.Now(), 0, "done", []debugpage.Cause{tc.cause})}

			got := words(pageOf(debugpage.Object{Name: "x/web", Runs: runs}), "a/x/web")

			contains(t, got, tc.want)
			lacks(t, got, "more field", "metadata.deletion")
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover how and when a reconcile loop is reported. The Recorder looks for one at the
// end of each period of five seconds.

func TestLoopNamesTheOtherWriterAndARemedy(t *testing.T) {
	tests := map[string]struct {
		loop                         loop
		wantInText, wantRemedySuffix string
	}{
		"own write to the spec": {
			loop:       loop{reason: ownWrite, kind: "Widget", object: "web", fields: "spec.a"},
			wantInText: "changes spec.a of Widget web in", wantRemedySuffix: "nothing else has changed",
		},
		"own write to the status": {
			loop:       loop{reason: ownWrite, kind: "Widget", object: "web", fields: "status"},
			wantInText: "changes status of Widget web in", wantRemedySuffix: "a part of its own",
		},
		"own write that only reorders": {
			loop:       loop{reason: ownWrite, kind: "Widget", object: "web", fields: "status.a", reorders: true},
			wantInText: "changes status.a", wantRemedySuffix: "only the order changes",
		},
		"fight with an unknown client": {
			loop:       loop{reason: contested, kind: "Widget", object: "web", fields: "status.a"},
			wantInText: "and another client change", wantRemedySuffix: "a part of its own",
		},
		"fight with another controller": {
			loop:       loop{reason: contested, kind: "Widget", object: "web", fields: "status.a", other: "b"},
			wantInText: "and controller b change", wantRemedySuffix: "write the field",
		},
		"events that lead to no write": {
			loop:       loop{reason: ignored, kind: "Node", fields: "status.a"},
			wantInText: "status.a of Node objects", wantRemedySuffix: "with a predicate",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Contains(t, "text", test.loop.String(), test.wantInText)
			if got := test.loop.remedy(); !strings.HasSuffix(got, test.wantRemedySuffix) {
				t.Errorf("got the remedy %q, want it to end with %q", got, test.wantRemedySuffix)
			}
		})
	}
}

// Fast polling may be useful work that will end, so it is logged only if it goes on for long.
func TestPossibleProgressIsALoopAfterAThousandRunsInARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := newSimulation()
		poll := reconcileAfter(50*time.Millisecond, requeueAfter(time.Second)) // 100 runs in a period
		sim.repeatForPeriods(5, poll)
		sim.repeatForPeriods(1, reconcile()) // A period without polling resets the count.

		sim.repeatForPeriods(9, poll)
		expect.Equal(t, "log after 900 runs", sim.logLines, nil)

		sim.repeatForPeriods(1, poll)
		if len(sim.logLines) != 1 {
			t.Fatalf("the log after 1,000 runs is %q, want one line", sim.logLines)
		}
		expect.Contains(t, "log line", sim.logLines[0], `"object"="web" "runsPerSecond"=20 `)
	})
}

// Loops that differ only in the object's name have the same cause, so one log line is enough.
func TestLoopIsCountedEachTimeAndLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := newSimulation()
		sim.repeatForPeriods(1, reconcile(patch("Pod/a", "status.a", currentTime)))

		// New values could be progress, but they do not end a loop that is already known.
		sim.repeatForPeriods(1, reconcile(patch("Pod/a", "status.a", newText)))
		expect.Contains(t, "loop in State", sim.State().Objects[0].Loop, "status.a of Pod a")

		time.Sleep(2 * time.Second) // This exceeds maxIdle, and ends the first loop.
		sim.repeatForPeriods(1, reconcile(patch("Pod/b", "status.a", currentTime)))
		expect.Equal(t, "counted loops", testutil.ToFloat64(sim.loops), 2)
		expect.Equal(t, "log lines", len(sim.logLines), 1)
	})
}

// If a search for events that lead to no write ("noise") finds none, the next is a minute later.
func TestNoiseThatBeginsLaterIsFoundAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const periodsPerMinute = 12
		sim := newSimulation()
		sim.repeatForPeriods(1, reconcile())

		sim.repeatForPeriods(periodsPerMinute, patch("Lease/a", "spec.at", currentTime), reconcile())

		first := slices.IndexFunc(sim.verdicts, func(found *loop) bool { return found != nil })
		expect.Equal(t, "first period with a loop", first, periodsPerMinute)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// A wait gives up on an operator that ignores a change or never stops reconciling, but not on one
// that is only slow.
func TestWhenWaitingIsFutile(t *testing.T) {
	const never = 0
	tests := map[string]struct {
		busy              bool
		pollsPerReconcile int // zero if no reconcile ends
		eachWrites        bool

		wantFutileAt int
	}{
		"the change is ignored":              {wantFutileAt: LongWait},
		"a loop of quick reconciles":         {busy: true, pollsPerReconcile: 1, wantFutileAt: LongWait},
		"each reconcile dials for 2 seconds": {busy: true, pollsPerReconcile: 40, wantFutileAt: loopPolls},
		"each reconcile dials for 5 seconds": {busy: true, pollsPerReconcile: 100, wantFutileAt: loopReconciles * 100},
		"each slow reconcile adds a child":   {busy: true, pollsPerReconcile: 40, eachWrites: true, wantFutileAt: never},
		"one reconcile takes a minute":       {busy: true, wantFutileAt: never},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			const pollsInAMinute = 1200
			work := newProgress(Snapshot{}, Status{})
			futileAt := never

			for poll := 1; poll <= pollsInAMinute && futileAt == never; poll++ {
				now := Snapshot{Activity: metrics.Activity{Busy: tc.busy}}
				if tc.pollsPerReconcile > 0 {
					now.Activity.Reconciles = poll / tc.pollsPerReconcile
				}
				if tc.eachWrites {
					now.Writes = written.State{Changes: now.Activity.Reconciles}
				}
				work.add(now)
				if work.isFutile() {
					futileAt = poll
				}
			}

			expect.Equal(t, "poll at which the wait gives up", futileAt, tc.wantFutileAt)
			expect.Equal(t, "mostly busy", work.isMostlyBusy(), tc.busy)
		})
	}
}

// A second controller that is always busy must not stop the check of the object's own controller.
func TestRestingController(t *testing.T) {
	tests := map[string]struct {
		activity metrics.Activity // at each poll
		want     bool
	}{
		"the other controller has succeeded and rests": {
			activity: metrics.Activity{BusyOf: map[string]bool{"probe": true}, SuccessesOf: map[string]int{"probe": 9, "site": 1}},
			want:     true,
		},
		"the other controller has had nothing to do": {
			activity: metrics.Activity{BusyOf: map[string]bool{"probe": true}, SuccessesOf: map[string]int{"probe": 9, "site": 0}},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			work := newProgress(Snapshot{}, Status{})

			for range LongWait {
				work.add(Snapshot{Activity: tc.activity})
			}

			expect.Equal(t, "has a resting controller", work.hasRestingController(), tc.want)
		})
	}
}

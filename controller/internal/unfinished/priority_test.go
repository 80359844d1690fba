// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// keep.Status requests the priority SlowPoll for an object that has waited for long. That replaces
// only the default priority, 0, and lasts until a reconcile neither polls nor fails.
func TestNextPriority(t *testing.T) {
	poll := new(SlowPoll)
	tests := map[string]struct {
		withoutStatus bool // the reconciler does not use keep.Status
		current       int  // the priority with which the key left the queue
		requested     *int // the priority in the reconcile's result
		failed        bool
		want          int
	}{
		"the default stays":            {current: 0, want: 0},
		"a chosen priority stays":      {current: 100, want: 100},
		"the result sets a priority":   {current: 100, requested: new(5), want: 5},
		"a poll lowers the default":    {current: 0, requested: poll, want: SlowPoll},
		"a poll follows a poll":        {current: SlowPoll, requested: poll, want: SlowPoll},
		"a poll keeps a high priority": {current: 100, requested: poll, want: 100},
		"a poll keeps a low priority":  {current: -100, requested: poll, want: -100},
		"polling ends":                 {current: SlowPoll, want: 0},
		"polling ends with a priority": {current: SlowPoll, requested: new(5), want: 5},
		"a poll fails":                 {current: SlowPoll, failed: true, want: SlowPoll},

		// Without keep.Status, SlowPoll is a priority like any other.
		"SlowPoll stays":  {withoutStatus: true, current: SlowPoll, want: SlowPoll},
		"SlowPoll is set": {withoutStatus: true, current: 100, requested: poll, want: SlowPoll},
	}
	for name, test := range tests {
		var note Note
		if !test.withoutStatus {
			note.condition.Store(new("Ready")) // as keep.Status does
		}
		current := test.current

		got := note.NextPriority(&current, test.requested, test.failed)

		expect.Equal(t, name, *got, test.want)
		// The debug page may read the current priority at any time, so it must not be modified.
		expect.Equal(t, name+": the current priority", current, test.current)
	}
}

// NextPriority is called after every reconcile, so the common case must be cheap.
func TestUnchangedPriorityIsNotAllocated(t *testing.T) {
	var note Note
	note.condition.Store(new("Ready"))
	current := new(7)
	var next *int

	allocations := testing.AllocsPerRun(10, func() { next = note.NextPriority(current, nil, false) })

	expect.Equal(t, "priority", *next, 7)
	expect.Equal(t, "allocations", allocations, 0.0)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

func TestNextPriority(t *testing.T) {
	poll := new(SlowPoll)

	for name, test := range map[string]struct {
		withoutStatus bool
		current       int
		requested     *int
		failed        bool
		want          int
	}{
		"the default stays":            {},
		"a chosen priority stays":      {current: 100, want: 100},
		"the result sets a priority":   {current: 100, requested: new(5), want: 5},
		"a poll lowers the default":    {requested: poll, want: SlowPoll},
		"a poll follows a poll":        {current: SlowPoll, requested: poll, want: SlowPoll},
		"a poll keeps a high priority": {current: 100, requested: poll, want: 100},
		"a poll keeps a low priority":  {current: -100, requested: poll, want: -100},
		"the wait ends":                {current: SlowPoll, want: 0},
		"the wait ends with a result":  {current: SlowPoll, requested: new(5), want: 5},
		"a poll fails":                 {current: SlowPoll, failed: true, want: SlowPoll},
		"-99 stays without Status":     {withoutStatus: true, current: SlowPoll, want: SlowPoll},
		"-99 is set without Status":    {withoutStatus: true, current: 100, requested: poll, want: SlowPoll},
	} {
		var note Note
		if !test.withoutStatus {
			note.condition.Store(new("Ready"))
		}
		current := test.current

		got := note.NextPriority(&current, test.requested, test.failed)

		expect.Equal(t, name, *got, test.want)
		// The debug page may read the current priority at any time.
		expect.Equal(t, name+": the current priority", current, test.current)
	}
}

func TestUnchangedPriorityIsNotAllocated(t *testing.T) {
	var note Note
	note.condition.Store(new("Ready"))
	current := new(7)
	var next *int

	allocations := testing.AllocsPerRun(10, func() { next = note.NextPriority(current, nil, false) })

	expect.Equal(t, "priority", *next, 7)
	expect.Equal(t, "allocations", allocations, 0.0)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An object must not stay at the end of the queue once its provider answers again.
func TestTimedOutLastsForOneReconcile(t *testing.T) {
	var note Note
	NoteCondition(context.WithValue(t.Context(), Key{}, &note), "Reconciling")

	expect.Equal(t, "priority after another timeout", *note.NextPriority(new(TimedOut), new(TimedOut), true), TimedOut)
	expect.Equal(t, "priority after another error", *note.NextPriority(new(TimedOut), nil, true), 0)
	expect.Equal(t, "priority of a slow poll", *note.NextPriority(new(TimedOut), new(SlowPoll), false), SlowPoll)
	expect.Equal(t, "priority after a success", *note.NextPriority(new(TimedOut), nil, false), 0)
}

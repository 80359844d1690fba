// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// Some faults hold back events or a call, and pause until the controllers are idle. Controllers
// that wait for what is held back may never become idle, so the pause has limits.
const (
	// heldQuiet is how long the controllers must go without a change to count as idle.
	heldQuiet = 100 * time.Millisecond

	// maxHeldWrites ends the pause for a controller that keeps writing. It is how many requests the
	// controller may send beyond the total of a run without a fault.
	maxHeldWrites = 20

	// maxHeld ends the pause for a controller that blocks inside its reconcile.
	maxHeld = 10 * time.Second

	// maxReaction is how long to wait for a write after an event. The write may never come, because
	// it may depend on what is held back.
	maxReaction = 2 * time.Second
)

// pause waits until the controllers are idle or a limit is reached, and returns their last
// activity. It must see them idle minLooks times in a row, because on a busy machine time can pass
// without them having a chance to run.
func (r *run) pause(ctx context.Context) (activity, error) {
	end, maxRequests := time.Now().Add(deadline.Limit(maxHeld)), r.traffic.count()+r.usualWrites+maxHeldWrites
	idleChecks, changedAt := 0, r.traffic.lastChange()
	for {
		a, err := r.observe(ctx)
		if err != nil {
			return a, err
		}

		idleChecks++
		if last := r.traffic.lastChange(); a.busy != "" || last.After(changedAt) {
			idleChecks, changedAt = 0, last
		}

		idle := idleChecks >= minLooks && r.traffic.quietFor() >= heldQuiet
		if idle || r.traffic.count() > maxRequests || time.Now().After(end) {
			return a, nil
		}
	}
}

// awaitEvents waits until the controllers have received the events of a step, except those of
// heldResource, and have reacted with a request. Until then they would only seem to be idle.
// requestsBefore is the number of their requests before the step.
func (r *run) awaitEvents(ctx context.Context, step int, heldResource string, requestsBefore int) error {
	for resource := range r.steps.written[step] {
		if resource == heldResource || !r.usualEvents[step][resource] {
			continue
		}

		err := r.observeUntil(ctx, maxHeld, func() bool { return r.traffic.hasEvents(step, resource) })
		if err == nil {
			err = r.observeUntil(ctx, maxReaction, func() bool { return r.traffic.count() > requestsBefore })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// observeUntil observes the controllers until done returns true. Reaching limit is not an error.
func (r *run) observeUntil(ctx context.Context, limit time.Duration, done func() bool) error {
	end := time.Now().Add(deadline.Limit(limit))
	for !done() && time.Now().Before(end) {
		_, err := r.observe(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// hasEvents reports whether events of resource arrived during step or during the current step.
func (t *traffic) hasEvents(step int, resource string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.events[step][resource] || t.events[t.step][resource]
}

func (t *traffic) lastChange() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

// count returns how many writes and outside calls there have been.
func (t *traffic) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.requests)
}

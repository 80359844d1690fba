// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// Some faults delay watch events or an outside call, and let the controllers carry on without them
// for a while. The run pauses until the controllers are idle, and then delivers what it held back.
// However, controllers that are waiting for those very events may never become idle, so the pause
// has limits.
const (
	// heldQuiet is how long the controllers must go without a change to count as idle.
	heldQuiet = 100 * time.Millisecond

	// maxHeldWrites ends the pause if a controller keeps writing. During the pause, the controllers
	// may send this many more requests than they do in a whole run without a fault.
	maxHeldWrites = 20

	// maxHeld ends the pause for a controller that blocks inside its reconcile.
	maxHeld = 10 * time.Second

	// maxReaction is how long to wait for the controllers to react to an event with a write. The write
	// may never come, because it may depend on what is being held back.
	maxReaction = 2 * time.Second
)

// pause waits until the controllers are idle or one of the limits above is reached, and returns
// what they were doing at that point.
//
// A quiet period alone doesn't prove that they are idle, because on a busy machine they may not
// have had a chance to run. They must therefore also be seen idle minLooks times in a row.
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

// awaitEvents waits until the controllers have noticed a step, because until then they would only
// seem to be idle. They must receive the step's watch events, except those of heldResource, and
// react by sending a request. requestsBefore is how many requests they had sent before the step.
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// A pause ends when the controllers are idle. These are the limits for controllers that wait for what is held back.
const (
	// heldQuiet is how long nothing must have changed.
	heldQuiet = 100 * time.Millisecond
	// maxHeldWrites is how often they may write meanwhile, beyond the writes of a run without a fault.
	maxHeldWrites = 20
	// maxHeld is for one that waits inside its reconcile.
	maxHeld = 10 * time.Second
	// maxReaction is how long they get to write after an event. They may need what is held back for that.
	maxReaction = 2 * time.Second
)

// pause lets the controllers react while something is held back, and returns what they do in the end. It counts how often
// they were seen idle, because on a busy machine time passes in which they do not get to run.
func (r *run) pause(ctx context.Context) (activity, error) {
	end, enough := time.Now().Add(deadline.Limit(maxHeld)), r.traffic.count()+r.usualWrites+maxHeldWrites
	for looks, changed := 0, r.traffic.lastChange(); ; {
		a, err := r.observe(ctx)
		if err != nil {
			return a, err
		}
		looks++
		if last := r.traffic.lastChange(); a.busy != "" || last.After(changed) {
			looks, changed = 0, last
		}
		idle := looks >= minLooks && r.traffic.quietFor() >= heldQuiet
		if idle || r.traffic.count() > enough || time.Now().After(end) {
			return a, nil
		}
	}
}

// awaitEvents waits for the events of a step that are not held back, and then for a write. Before that, the controllers may only
// seem idle. sent is the number of their requests before the step.
func (r *run) awaitEvents(ctx context.Context, step int, held string, sent int) error {
	for resource := range r.steps.written[step] {
		if resource == held || !r.usualEvents[step][resource] {
			continue
		}
		err := r.observeUntil(ctx, maxHeld, func() bool { return r.traffic.hasEvents(step, resource) })
		if err == nil {
			err = r.observeUntil(ctx, maxReaction, func() bool { return r.traffic.count() > sent })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// observeUntil returns when done is true, or after the limit.
func (r *run) observeUntil(ctx context.Context, limit time.Duration, done func() bool) error {
	for end := time.Now().Add(deadline.Limit(limit)); !done() && time.Now().Before(end); {
		_, err := r.observe(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// hasEvents reports whether events of a resource have come since a step began.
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

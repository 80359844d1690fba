// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"slices"
	"sync"
)

// Calls records the calls to keep's Apply during one reconcile, and rejects any call that works
// against an earlier one.
//
// Each call writes the children that it is given (it "wants" them) and deletes the rest of their
// set (it "prunes" them), so two calls for the same set can disagree:
//
//	set.Apply(ctx, c, owner, service)    // creates the Service, and prunes the Deployment
//	set.Apply(ctx, c, owner, deployment) // creates the Deployment, and prunes the Service
//
// A child that one call wants and another prunes is "disputed". The later call is rejected before it
// deletes or creates such a child.
//
// Apply calls Conflict for each child, then Begin, and finally End once its writes are done.
//
// The zero value is ready to use. A Calls is safe for concurrent use.
type Calls struct {
	// Memory outlasts the reconcile. It is nil outside a controller.
	Memory *Memory

	mu       sync.Mutex
	accepted []*Call // in the order of Begin; only ever appended to
}

// Conflict returns an error if want, a child of call, conflicts with an earlier sibling of call. A
// sibling is a call for another set of the same owner.
func (c *Calls) Conflict(ctx context.Context, call *Call, want Want) error {
	// The checks can send requests, so they must not run under the lock.
	c.mu.Lock()
	accepted := c.accepted
	c.mu.Unlock()

	for _, earlier := range accepted {
		if !earlier.isSiblingOf(call) {
			continue
		}
		pair := siblings{earlier: earlier, later: call}
		if err := pair.check(ctx, want); err != nil {
			return err
		}
	}
	return nil
}

// Begin checks call against the earlier calls for the same set, and records it if it may proceed.
// Otherwise it returns a disputed child. A rejected call must not write anything.
func (c *Calls) Begin(call *Call) (disputed Child, rejected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, earlier := range c.accepted {
		if !earlier.hasSameSetAs(call) {
			continue
		}
		if child, found := findDispute(earlier, call); found {
			return child, true
		}
	}

	c.accepted = append(c.accepted, call)
	return Child{}, false
}

// findDispute returns a child that one of two calls for the same set wants, and the other prunes.
func findDispute(earlier, later *Call) (disputed Child, found bool) {
	if dropped := earlier.prunedBy(later); len(dropped) > 0 {
		return dropped[0].Child, true
	}

	// The earlier call would prune these children in the next reconcile, unless it writes to another
	// cluster. The configs can only suggest that, which is not enough to risk a generated password.
	for _, want := range later.prunedBy(earlier) {
		if want.IsUnique || shareMapper(earlier, later) || !serversDiffer(earlier.Client, later.Client) {
			return want.Child, true
		}
	}
	return Child{}, false
}

// End is called once an accepted call has finished its writes.
//
// It returns the Namespaces and CRDs ("holders") whose garbage collection would delete a child that
// another set retains in the same cluster. The caller must protect each of them with its
// RetainIfHolding.
func (c *Calls) End(call *Call) (holders []Want) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, other := range c.accepted {
		if other.isSiblingOf(call) && !knownToBeApart(other, call) {
			holders = slices.Concat(holders, other.holdersOf(call), call.holdersOf(other))
		}
	}
	return holders
}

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
// A child that one call wants and another prunes is "disputed". A dispute is not always a mistake,
// since a program may omit a child once in order to replace it. A call is therefore rejected only
// if the dispute would destroy data or is a loop that repeats on every reconcile, as above.
//
// Apply calls Conflict for each child, then Begin, and finally End once its writes are done.
//
// The zero value is ready to use. A Calls is safe for concurrent use.
type Calls struct {
	// Memory outlasts the reconcile. It is nil outside a controller.
	Memory *Memory

	mu      sync.Mutex
	records []*record // in the order of Begin; only ever appended to
}

// A record is a call that Begin has accepted.
type record struct {
	*Call
	Effects // zero until the call has ended; guarded by Calls.mu
}

// Effects lists the children that a call has created and deleted.
type Effects struct{ Created, Deleted []Child }

// Conflict returns an error if want, a child of call, conflicts with an earlier sibling of call. A
// sibling is a call for another set of the same owner.
func (c *Calls) Conflict(ctx context.Context, call *Call, want Want) error {
	// The checks can send requests, so they must not run under the lock.
	c.mu.Lock()
	records := c.records
	c.mu.Unlock()

	for _, earlier := range records {
		if !earlier.isSiblingOf(call) {
			continue
		}
		pair := siblings{earlier: earlier.Call, later: call}
		if err := pair.check(ctx, want); err != nil {
			return err
		}
	}
	return nil
}

// Begin checks call against the earlier calls for the same set, and records it if it may proceed.
// If call would lose data or continue a loop, Begin rejects it and returns the disputed child. A
// rejected call must not write anything.
func (c *Calls) Begin(call *Call) (disputed Child, rejected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, earlier := range c.records {
		if !earlier.hasSameSetAs(call) {
			continue
		}
		if child, harmful := c.checkDisputes(earlier, call); harmful {
			return child, true
		}
	}

	c.records = append(c.records, &record{Call: call})
	return Child{}, false
}

// checkDisputes looks for a harmful dispute between two calls for the same set, and returns the
// first child involved in one. A dispute is harmful if deleting the child would lose data, or if
// the calls would create and delete it forever. Loops are also recorded in c.Memory. The caller must
// hold c.mu.
func (c *Calls) checkDisputes(earlier *record, later *Call) (disputed Child, harmful bool) {
	dropped := earlier.prunedBy(later)    // wanted only by the earlier call
	added := later.prunedBy(earlier.Call) // wanted only by the later call

	for _, want := range dropped {
		// If each call prunes the other's children and one of them was only just created, this can't be a
		// replacement. Treat it as a loop without waiting for it to repeat.
		if len(added) > 0 && slices.Contains(earlier.Created, want.Child) {
			c.Memory.loops().recordCertainLoop(later, want.Child)
			return want.Child, true
		}

		// The later call is about to delete the child, with its generated values or stored data.
		if want.IsUnique || want.HasData {
			return want.Child, true
		}

		// Earlier reconciles may have revealed a loop. Each rejection renews our record of that loop,
		// which would otherwise expire.
		isKnownLoop := c.Memory.loops().renewIfKnown(later, want.Child)
		if isKnownLoop {
			return want.Child, true
		}
	}

	for _, want := range added {
		// The earlier call will delete the child in the next reconcile, although it can't reach the
		// stored data if it writes to another cluster.
		losesData := want.IsUnique || (want.HasData && shareMapper(earlier.Call, later))
		if losesData {
			return want.Child, true
		}

		isKnownLoop := c.Memory.loops().renewIfKnown(later, want.Child)
		if isKnownLoop {
			return want.Child, true
		}
	}
	return Child{}, false
}

// End records the effects of a call that Begin has accepted.
//
// It returns the Namespaces and CRDs ("holders") whose garbage collection would delete a child that
// another set retains. The caller must protect each of them with its RetainIfHolding.
func (c *Calls) End(call *Call, effects Effects) (holders []Want) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, r := range c.records {
		if r.Call == call {
			r.Effects = effects
		}
	}

	c.countUndone(call, effects.Deleted)
	return c.holdersToRetain(call)
}

// countUndone gathers evidence of loops after call has ended. It reports to c.Memory each child that
// one call for the set deleted although another needed it. deleted lists the children that call
// deleted. The caller must hold c.mu.
func (c *Calls) countUndone(call *Call, deleted []Child) {
	undone := map[Child]bool{}
	for _, other := range c.records {
		if other.Call == call || !other.hasSameSetAs(call) {
			continue
		}

		// A deletion was wasted if call wants the child or the other call has just created it. Wanting it
		// is enough, because a finalizer can delay its recreation until a later reconcile.
		for _, child := range slices.Concat(other.Deleted, deleted) {
			if call.Wanted[child] || slices.Contains(other.Created, child) {
				undone[child] = true
			}
		}

		other.forgetDeletions(undone)
	}

	for child := range undone {
		c.Memory.loops().count(call, child)
	}
}

// forgetDeletions removes the counted children from r.Deleted, so that the same deletion is not
// counted again when a third call ends. The caller must hold Calls.mu.
func (r *record) forgetDeletions(counted map[Child]bool) {
	r.Deleted = slices.DeleteFunc(r.Deleted, func(child Child) bool { return counted[child] })
}

// holdersToRetain returns call's holders that contain a retained child of a sibling in the same
// cluster, and vice versa. The caller must hold c.mu.
func (c *Calls) holdersToRetain(call *Call) []Want {
	var holders []Want
	for _, other := range c.records {
		if other.isSiblingOf(call) && !knownToBeApart(other.Call, call) {
			holders = slices.Concat(holders, other.holdersOf(call), call.holdersOf(other.Call))
		}
	}
	return holders
}

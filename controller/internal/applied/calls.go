// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"slices"
	"sync"
)

// Calls records the calls of Apply in one reconcile. The zero value is ready to use. It is safe for
// concurrent use.
type Calls struct {
	// Loops is shared by all reconciles of the controller. It may be nil.
	Loops *Loops

	mu      sync.Mutex
	records []*record
}

// A record is a call that Begin has accepted.
type record struct {
	*Call
	Effects // zero until the call has ended
}

// Key is the context key of the *Calls of a reconcile.
type Key struct{}

// Ensure returns a context that carries a Calls. The context of a controller's reconcile already
// has one, and is returned unchanged.
func Ensure(ctx context.Context) context.Context {
	if ctx.Value(Key{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, Key{}, new(Calls))
}

// From returns the Calls in ctx, or an empty one if there is none.
func From(ctx context.Context) *Calls {
	if calls, ok := ctx.Value(Key{}).(*Calls); ok {
		return calls
	}
	return new(Calls)
}

// Conflict returns an error if want, a child of call, conflicts with an earlier call for another
// set of the same owner.
func (c *Calls) Conflict(ctx context.Context, call *Call, want Want) error {
	c.mu.Lock()
	records := c.records // only ever appended to, so the lock need not be held during a request
	c.mu.Unlock()

	for _, earlier := range records {
		if !earlier.isSiblingOf(call) {
			continue
		}
		err := earlier.conflictWith(ctx, call, want)
		if err != nil {
			return err
		}
	}
	return nil
}

// Begin records the start of call, or rejects it because of a disputed child: one that call wants
// and an earlier call for the same set prunes, or the other way round. A dispute is tolerated
// unless it would destroy data or is a loop.
func (c *Calls) Begin(call *Call) (disputed Child, rejected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, earlier := range c.ofSameSet(call) {
		onlyInEarlier, onlyInThis := earlier.prunedBy(call), call.prunedBy(earlier.Call)
		for _, want := range slices.Concat(onlyInEarlier, onlyInThis) {
			// If this call would delete the data, reject it whichever client it uses. If it only
			// adds data that the earlier call prunes, that is harmless in another cluster.
			losesData := want.IsUnique || (want.HasData && (earlier.Wanted[want.Child] || earlier.hasClusterOf(call)))

			// Each call has children that the other prunes, and this one would delete what the
			// earlier one has just created. That is a loop, whatever the owner's spec is.
			undoesEarlier := len(onlyInThis) > 0 && slices.Contains(earlier.Created, want.Child)
			if undoesEarlier {
				c.Loops.confirm(call.inAnyGeneration(), want.Child)
			}

			if losesData || undoesEarlier || c.Loops.stops(call, want.Child) || c.Loops.stops(call.inAnyGeneration(), want.Child) {
				return want.Child, true
			}
		}
	}

	c.records = append(c.records, &record{Call: call})
	return Child{}, false
}

// End records the effects of a call that Begin has accepted.
//
// It returns the Namespaces and CRDs on which the caller must call RetainIfHolding: those of this
// call that contain a retained child of another set, and those of other sets that contain one of
// this call.
func (c *Calls) End(call *Call, effects Effects) (holders []Want) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// Find the children on which this call and another for the same set undid each other's work.
	undone := map[Child]bool{}
	for _, r := range c.ofSameSet(call) {
		if r.Call == call {
			r.Effects = effects
			continue
		}

		// A deleted child that this call wants counts even if it was not recreated. If it has a
		// finalizer, only a later reconcile can recreate it.
		for _, child := range slices.Concat(r.Deleted, effects.Deleted) {
			if call.Wanted[child] || slices.Contains(r.Created, child) {
				undone[child] = true
			}
		}

		// Do not count the same deletion again when a later call ends.
		r.Deleted = slices.DeleteFunc(r.Deleted, func(child Child) bool { return undone[child] })
	}

	for child := range undone {
		c.Loops.count(call, child)
	}

	for _, r := range c.records {
		if r.isSiblingOf(call) && !call.isApartFrom(r.Call) {
			holders = slices.Concat(holders, r.holdersOf(call), call.holdersOf(r.Call))
		}
	}
	return holders
}

// ofSameSet returns the records with the owner and field owner of call. The caller must hold c.mu.
func (c *Calls) ofSameSet(call *Call) (same []*record) {
	for _, r := range c.records {
		if r.hasOwnerOf(call) && r.FieldOwner == call.FieldOwner {
			same = append(same, r)
		}
	}
	return same
}

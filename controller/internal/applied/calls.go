// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"slices"
	"sync"
)

// Calls are the calls of one reconcile. The zero value is ready, and it is safe for concurrent use.
type Calls struct {
	// Loops is that of the controller, or nil.
	Loops *Loops

	mu      sync.Mutex
	records []*record
}

type record struct {
	*Call
	Effects // zero until the call has ended
}

// Key is the context key of the *Calls of a reconcile.
type Key struct{}

// Ensure returns a context that has Calls: ctx itself inside a controller's reconcile.
func Ensure(ctx context.Context) context.Context {
	if ctx.Value(Key{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, Key{}, new(Calls))
}

// From returns the Calls in ctx, or else new ones.
func From(ctx context.Context) *Calls {
	if calls, ok := ctx.Value(Key{}).(*Calls); ok {
		return calls
	}
	return new(Calls)
}

// Conflict returns why a call cannot have a child, given the earlier calls for the owner's other sets.
func (c *Calls) Conflict(ctx context.Context, call *Call, want Want) error {
	c.mu.Lock()
	records := c.records // only ever appended to, so the lock need not be held during a request
	c.mu.Unlock()
	for _, earlier := range records {
		if !earlier.isBeside(call) {
			continue
		}
		err := earlier.conflictWith(ctx, call, want)
		if err != nil {
			return err
		}
	}
	return nil
}

// Begin records a call, unless it must be rejected. Then it returns a child that one call wants and another deletes.
func (c *Calls) Begin(call *Call) (disputed Child, rejected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, earlier := range c.ofSameSet(call) {
		theirs, ours := earlier.prunedBy(call), call.prunedBy(earlier.Call)
		for _, want := range slices.Concat(theirs, ours) {
			// If this call would delete the data, it is rejected whatever its client is. If it only adds data that the earlier call
			// lacks, that is harmless in another cluster.
			losesData := want.IsUnique || (want.HasData && (earlier.Wanted[want.Child] || earlier.hasClusterOf(call)))
			// Each call has children of its own, and the second would delete what the first has just created.
			isNoStage := len(ours) > 0 && slices.Contains(earlier.Created, want.Child)
			if isNoStage {
				c.Loops.confirm(call.inAnyGeneration(), want.Child)
			}
			if losesData || isNoStage || c.Loops.stops(call, want.Child) || c.Loops.stops(call.inAnyGeneration(), want.Child) {
				return want.Child, true
			}
		}
	}
	c.records = append(c.records, &record{Call: call})
	return Child{}, false
}

// End records what a call has done that Begin has accepted. It returns the Namespaces and CRDs that need RetainIfHolding, because they
// are in this call and a retained child is in one for another set, or the other way round.
func (c *Calls) End(call *Call, effects Effects) (holders []Want) {
	c.mu.Lock()
	defer c.mu.Unlock()

	undone := map[Child]bool{}
	for _, r := range c.ofSameSet(call) {
		if r.Call == call {
			r.Effects = effects
			continue
		}
		// It is enough that a deleted child is wanted. If it has a finalizer, only a later reconcile creates it again.
		for _, child := range slices.Concat(r.Deleted, effects.Deleted) {
			if call.Wanted[child] || slices.Contains(r.Created, child) {
				undone[child] = true
			}
		}
		r.Deleted = slices.DeleteFunc(r.Deleted, func(child Child) bool { return undone[child] }) // a deletion counts once
	}
	for child := range undone {
		c.Loops.count(call, child)
	}

	for _, r := range c.records {
		if r.isBeside(call) && !call.isApartFrom(r.Call) {
			holders = slices.Concat(holders, r.holdersOf(call), call.holdersOf(r.Call))
		}
	}
	return holders
}

func (c *Calls) ofSameSet(call *Call) (same []*record) {
	for _, r := range c.records {
		if r.hasOwnerOf(call) && r.FieldOwner == call.FieldOwner {
			same = append(same, r)
		}
	}
	return same
}

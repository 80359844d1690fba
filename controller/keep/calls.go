// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
)

// finalizerCalls are the calls of Finalizer and FinalizerUsing for the object of one call of Status.
type finalizerCalls struct {
	id objectID

	mu      sync.Mutex
	names   finalizers.Group
	uses    []finalizers.Use
	pending []cleanUpSteps   // they run in the last call
	awaited finalizers.Group // the calls that pending waits for
}

type finalizerCallsKey struct{}

// callsFor returns the calls so far. Outside Status, there are none, and inStatus is false.
func callsFor(ctx context.Context, obj client.Object) (calls *finalizerCalls, inStatus bool) {
	calls, _ = ctx.Value(finalizerCallsKey{}).(*finalizerCalls)
	if calls == nil || calls.id != idOf(obj) {
		return &finalizerCalls{}, false
	}
	return calls, true
}

// add notes a call, and returns the names of all.
func (f *finalizerCalls) add(name string) finalizers.Group {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.names, name) {
		f.names = append(f.names, name)
	}
	return slices.Clone(f.names)
}

// addUse notes a use, unless it would release the object of an earlier call.
func (f *finalizerCalls) addUse(use finalizers.Use) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, earlier := range f.uses {
		if use.Replaces(earlier) && use != earlier {
			return Stalled("Refused", "keep.FinalizerUsing got %s for %s and for %s: give each call its own finalizer name",
				use.Finalizer, earlier.Name, use.Name)
		}
	}
	f.uses = append(f.uses, use)
	return nil
}

// queue adds a clean-up. It returns all that are due, which is none while calls are awaited.
func (f *finalizerCalls) queue(steps cleanUpSteps, awaited finalizers.Group) (due []cleanUpSteps) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending = append(f.pending, steps)
	f.awaited = awaited
	if len(awaited) == 0 {
		due = f.pending
		f.pending = nil
	}
	return due
}

// unfinished returns an error if clean-ups still wait for a call.
func (f *finalizerCalls) unfinished() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.awaited) == 0 {
		return nil
	}
	return Stalled("Refused", "no clean-up has run, because the reconcile made no call for %s: call keep.Finalizer for it before "+
		"other work, or take it out of the annotation %s", strings.Join(f.awaited, ", "), finalizers.GroupsKey)
}

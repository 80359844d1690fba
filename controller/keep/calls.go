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

// finalizerCalls are the calls of Finalizer and FinalizerUsing in one call of Status. They serve only to explain mistakes.
type finalizerCalls struct {
	id objectID

	mu    sync.Mutex
	names []string
	uses  []usedKey
}

// usedKey is the object that a call holds.
type usedKey struct {
	hold finalizers.Hold
	client.ObjectKey
}

type finalizerCallsKey struct{}

// callsFor returns the calls so far. Outside the Status of obj, there are none.
func callsFor(ctx context.Context, obj client.Object) *finalizerCalls {
	calls, _ := ctx.Value(finalizerCallsKey{}).(*finalizerCalls)
	if calls == nil || calls.id != idOf(obj) {
		return &finalizerCalls{}
	}
	return calls
}

func (f *finalizerCalls) add(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.names = append(f.names, name)
}

// addUse notes a use, unless it would release the object of an earlier call.
func (f *finalizerCalls) addUse(use usedKey) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, earlier := range f.uses {
		if use.hold == earlier.hold && use.Namespace == earlier.Namespace && use.Name != earlier.Name {
			return Stalled("Refused", "keep.FinalizerUsing was called with one finalizer name for %s and for %s: "+
				"give each call its own finalizer name", earlier.Name, use.Name)
		}
	}
	f.uses = append(f.uses, use)
	return nil
}

// explainDeletion adds to a message which finalizers are left. If the work had no error, it points out one that the work may have missed.
func (f *finalizerCalls) explainDeletion(message string, left []string) string {
	text := "the deletion waits for these finalizers: " + strings.Join(left, ", ")
	if message != "" {
		return message + "; " + text
	}
	if i := slices.IndexFunc(left, f.mayHaveMissed); i >= 0 {
		text += "; if " + left[i] + " belongs to this reconciler, the reconciler skips the call for it: " +
			"make each call of keep.Finalizer or keep.FinalizerUsing in each reconcile, check err after each, and done only after the last"
	}
	return text
}

// mayHaveMissed reports whether a finalizer had no call, but has the domain of one that had.
func (f *finalizerCalls) mayHaveMissed(finalizer string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	domain, _, _ := strings.Cut(finalizer, "/")
	hasDomain := func(name string) bool { return strings.HasPrefix(name, domain+"/") }
	return !slices.Contains(f.names, finalizer) && slices.ContainsFunc(f.names, hasDomain)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
)

// finalizerCalls records the Finalizer and FinalizerUsing calls made during one Status call, so
// that mistakes in the reconciler can be detected and explained. It also records the result of
// SaveStatus, and tells External whether the status was empty before the work ran.
type finalizerCalls struct {
	id objectID // the object passed to Status

	hadNoConditions bool // the object had no conditions when Status was called
	hadNoStatus     bool // nor did it have any other value in its status

	lastSaveFailed atomic.Bool // the last call of SaveStatus has returned an error

	mu    sync.Mutex
	names []string  // the finalizer name of each call
	uses  []usedKey // the used object of each call of FinalizerUsing
}

// newFinalizerCalls returns the record for a new Status call, given obj's initial conditions.
func newFinalizerCalls(obj client.Object, conditions []metav1.Condition) *finalizerCalls {
	status := fieldOf(reflect.Indirect(reflect.ValueOf(obj)), "Status")
	return &finalizerCalls{id: idOf(obj), hadNoConditions: len(conditions) == 0, hadNoStatus: status.IsZero()}
}

// A usedKey identifies a used object, and the finalizer that FinalizerUsing puts on it.
type usedKey struct {
	hold finalizers.Hold
	client.ObjectKey
}

// finalizerCallsKey is the context key under which Status stores its *finalizerCalls.
type finalizerCallsKey struct{}

// callsFor returns the record for obj. If ctx does not come from a call of Status for obj, it
// returns a new, empty record.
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

// addUse records a use. It returns an error if an earlier call has used the same finalizer for
// another object in the namespace, because this call would remove the finalizer from that object.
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

// explainDeletion appends the remaining finalizers to the status message of a terminating object.
// If message is empty, meaning that the reconcile succeeded, the result also points out a finalizer
// that the reconciler may have skipped by returning early.
func (f *finalizerCalls) explainDeletion(message string, remaining []string) string {
	text := "the deletion waits for these finalizers: " + strings.Join(remaining, ", ")
	if message != "" {
		return message + "; " + text
	}

	if i := slices.IndexFunc(remaining, f.mayHaveMissed); i >= 0 {
		text += "; if " + remaining[i] + " belongs to this reconciler, the reconciler skips the call for it: " +
			"make each call of keep.Finalizer or keep.FinalizerUsing in each reconcile, check err after each, and done only after the last"
	}
	return text
}

// mayHaveMissed reports whether finalizer was not handled in this reconcile, but probably belongs
// to the reconciler because it shares its domain with a finalizer that was.
func (f *finalizerCalls) mayHaveMissed(finalizer string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	domain, _, _ := strings.Cut(finalizer, "/")
	hasDomain := func(name string) bool { return strings.HasPrefix(name, domain+"/") }
	return !slices.Contains(f.names, finalizer) && slices.ContainsFunc(f.names, hasDomain)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package running

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// FinalizerCalls records the calls of keep.Finalizer and keep.FinalizerUsing during one reconcile, so
// that a skipped call or a reused finalizer name can be pointed out to the operator's author. The zero
// value is ready to use, and it is safe for concurrent use.
type FinalizerCalls struct {
	firstMissing atomic.Pointer[MissingObject]

	mu    sync.Mutex
	names []string // the finalizer name of each call
	uses  []use    // one for each call of FinalizerUsing
}

// A use identifies a used object, and the finalizer that a call puts on it.
type use struct {
	finalizer string
	kind      schema.GroupKind
	types.NamespacedName
}

// A MissingObject is an object that a cleanup needs, but that does not exist. Finalizer is the one on
// the reconciled object.
type MissingObject struct{ Finalizer, Kind, Name string }

func (m *MissingObject) String() string { return fmt.Sprintf("%s %q", m.Kind, m.Name) }

// NoteMissing records a missing object that blocks the cleanups of later calls. Only the first is kept.
func (c *FinalizerCalls) NoteMissing(missing *MissingObject) {
	c.firstMissing.CompareAndSwap(nil, missing)
}

// FirstMissing returns the first object that was passed to NoteMissing, or nil.
func (c *FinalizerCalls) FirstMissing() *MissingObject { return c.firstMissing.Load() }

// Add records a call with the given finalizer name.
func (c *FinalizerCalls) Add(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = append(c.names, name)
}

// AddUse records a FinalizerUsing call. It fails if an earlier call put the same finalizer on
// another object in the namespace, because the two calls would keep taking the finalizer away from
// each other's object.
func (c *FinalizerCalls) AddUse(finalizer string, kind schema.GroupKind, used types.NamespacedName) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, earlier := range c.uses {
		if finalizer == earlier.finalizer && kind == earlier.kind && used.Namespace == earlier.Namespace && used.Name != earlier.Name {
			return outcome.Stalled(names.ReasonRefused, "keep.FinalizerUsing was called with one finalizer name for %s and for %s: "+
				"give each call its own finalizer name", earlier.Name, used.Name)
		}
	}
	c.uses = append(c.uses, use{finalizer, kind, used})
	return nil
}

// HasFinalizer reports whether the reconcile has called Finalizer or FinalizerUsing.
func (c *FinalizerCalls) HasFinalizer() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.names) > 0
}

// maxListed is the most finalizers that a status message names.
const maxListed = 5

// ExplainDeletion returns the status message for a terminating object: message, followed by the
// finalizers that still block the deletion.
//
// An empty message means that the reconcile succeeded. A remaining finalizer may then be one that
// the reconciler skipped by returning early, so the result includes a hint if that looks likely.
func (c *FinalizerCalls) ExplainDeletion(message string, remaining []string) string {
	text := "the deletion waits for these finalizers: " + strings.Join(remaining[:min(len(remaining), maxListed)], ", ")
	if len(remaining) > maxListed {
		text += fmt.Sprintf(" and %d more", len(remaining)-maxListed)
	}
	if message != "" {
		return message + "; " + text
	}

	if i := slices.IndexFunc(remaining, c.mayHaveMissed); i >= 0 {
		text += "; if " + remaining[i] + " belongs to this reconciler, the reconciler skips the call for it: " +
			"make each call of keep.Finalizer or keep.FinalizerUsing in each reconcile, check err after each, and done only after the last"
	}
	return text
}

// mayHaveMissed reports whether the reconciler seems to have skipped one of its own finalizers. It
// guesses from the domain: if this reconcile handled example.com/a but not example.com/b, then
// example.com/b was probably skipped.
func (c *FinalizerCalls) mayHaveMissed(finalizer string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	domain, _, _ := strings.Cut(finalizer, "/")
	hasDomain := func(name string) bool { return strings.HasPrefix(name, domain+"/") }
	return !slices.Contains(c.names, finalizer) && slices.ContainsFunc(c.names, hasDomain)
}

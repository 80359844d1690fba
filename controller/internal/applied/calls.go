// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// Child names a child in any version of its kind.
type Child struct {
	Kind schema.GroupKind
	Key  types.NamespacedName
}

func (c Child) String() string {
	if c.Key.Namespace == "" {
		return c.Kind.Kind + " " + c.Key.Name
	}
	return c.Kind.Kind + " " + c.Key.String()
}

// Set names the children of one owner and field owner.
type Set struct {
	Owner      Child
	FieldOwner string
}

// Call is a call of Apply.
type Call struct {
	Kinds    []schema.GroupKind // those that it prunes
	Wanted   map[Child]bool
	Prunable []Child // the wanted children that another call can delete
}

// prunedBy returns a child of c that other deletes.
func (c Call) prunedBy(other Call) (Child, bool) {
	for _, child := range c.Prunable {
		if !other.Wanted[child] && slices.Contains(other.Kinds, child.Kind) {
			return child, true
		}
	}
	return Child{}, false
}

// Calls are the calls of one reconcile. The zero value is ready, and it is safe for concurrent use.
type Calls struct {
	mu    sync.Mutex
	bySet map[Set][]Call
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

// Add records a call, unless it disagrees with an earlier one. Then it returns a child that one of them wants and the other deletes.
// Without Calls in ctx, it does nothing.
func Add(ctx context.Context, set Set, call Call) (disputed Child, found bool) {
	calls, ok := ctx.Value(Key{}).(*Calls)
	if !ok {
		return Child{}, false
	}
	calls.mu.Lock()
	defer calls.mu.Unlock()
	for _, earlier := range calls.bySet[set] {
		if child, found := earlier.prunedBy(call); found {
			return child, true
		}
		if child, found := call.prunedBy(earlier); found {
			return child, true
		}
	}
	if calls.bySet == nil {
		calls.bySet = map[Set][]Call{}
	}
	calls.bySet[set] = append(calls.bySet[set], call)
	return Child{}, false
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"context"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/extension"
)

const (
	// maxWrites is the number of writes that a controller remembers. The event for a forgotten write
	// triggers a reconcile.
	maxWrites = 512

	// maxAnswerWait is how long an event waits for the response to its write, which travels separately
	// and can arrive later. If the wait times out, the event triggers a reconcile.
	maxAnswerWait = time.Second
)

// A Filter is a predicate that rejects the events caused by a controller's "own writes": its writes
// to the status of the object being reconciled. Each write is announced with Begin, so that Update
// can recognize its event.
//
// Wrap gives each reconcile a copy of the Filter. The copies share the record of recent writes, but
// each groups its writes into its own batches (see batch).
//
// A Filter is safe for concurrent use. Begin, BeginBatch and IsOutdated can be called on a nil
// Filter, which stands for a controller without IgnoreOwnStatus.
type Filter struct {
	predicate.Funcs
	writes *lru.Cache             // maps a version to the *write that replaces it
	open   *atomic.Pointer[batch] // the batch that a write joins, if any
}

var _ extension.MetadataPredicate = (*Filter)(nil)

// A version identifies one state of one object. The UID distinguishes the object from an earlier
// one with the same name.
type version struct {
	uid             types.UID
	resourceVersion string
}

func versionOf(obj metav1.Object) version { return version{obj.GetUID(), obj.GetResourceVersion()} }

// A write represents one status write request.
type write struct {
	batch *batch        // nil for a write outside of keep.Status
	done  chan struct{} // closed when the request has ended

	// result is the new resourceVersion, or empty if the write failed or changed nothing. It is set
	// before done is closed.
	result string
}

// New returns a filter with no recorded writes.
func New() *Filter { return &Filter{writes: lru.New(maxWrites), open: new(atomic.Pointer[batch])} }

// ReadsMetadataOnly implements extension.MetadataPredicate.
func (*Filter) ReadsMetadataOnly() {}

// Begin records that the status of obj is about to be written, with its resourceVersion as a
// precondition. Call end when the request has finished and obj has been updated from the response.
func (f *Filter) Begin(obj metav1.Object) (end func()) {
	if f == nil {
		return func() {}
	}

	base, w := versionOf(obj), &write{batch: f.open.Load(), done: make(chan struct{})}
	f.writes.Add(base, w)
	return func() {
		if versionOf(obj) != base {
			w.result = obj.GetResourceVersion()
		}
		close(w.done)
	}
}

// resultOf returns the resourceVersion produced by the own write that replaced this version of obj,
// or "" if there is none. If the write is still in flight, it waits up to maxAnswerWait.
func (f *Filter) resultOf(obj metav1.Object) string {
	found, known := f.writes.Get(versionOf(obj))
	if !known {
		return ""
	}

	w := found.(*write)
	select {
	case <-w.done:
		return w.result
	case <-time.After(maxAnswerWait):
		return ""
	}
}

// IsOutdated reports whether an own write has replaced this version of obj.
//
// A cache that does not wait for own writes can hand a reconcile the object from before the last
// write. Normally that write's event would trigger another reconcile with the current object, but
// this filter drops the event, so the caller must request the next reconcile itself.
func (f *Filter) IsOutdated(obj metav1.Object) bool { return f != nil && f.resultOf(obj) != "" }

// Update implements predicate.Predicate. It rejects an update that is exactly one own write.
func (f *Filter) Update(e event.UpdateEvent) bool {
	result := f.resultOf(e.ObjectOld)
	return result == "" || result != e.ObjectNew.GetResourceVersion()
}

type contextKey struct{}

// reconciling describes the current reconcile. It is stored in the context under contextKey.
type reconciling struct {
	filter *Filter
	key    types.NamespacedName
}

// Wrap returns a reconciler that calls r with a copy of f in the context, where [For] finds it.
func Wrap[request comparable](f *Filter, r reconcile.TypedReconciler[request]) reconcile.TypedReconciler[request] {
	return reconcile.TypedFunc[request](func(ctx context.Context, req request) (reconcile.Result, error) {
		key, _ := any(req).(reconcile.Request) // the builder's For accepts no other type of request
		filter := &Filter{writes: f.writes, open: new(atomic.Pointer[batch])}
		return r.Reconcile(context.WithValue(ctx, contextKey{}, reconciling{filter: filter, key: key.NamespacedName}), req)
	})
}

// For returns the filter of the current reconcile if obj has the namespace and name that are being
// reconciled, and otherwise nil. It does not compare kinds.
//
// A write to any other object must not be filtered, because that object's own reconcile has not
// seen the change.
func For(ctx context.Context, obj metav1.Object) *Filter {
	current, _ := ctx.Value(contextKey{}).(reconciling)
	if current.filter == nil || current.key != (types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}) {
		return nil
	}
	return current.filter
}

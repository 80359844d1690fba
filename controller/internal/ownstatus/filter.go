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
	// maxWrites is how many writes a controller remembers. The event of a forgotten write starts a reconcile.
	maxWrites = 512
	// maxAnswerWait is how long an event waits for the answer to a write. The event and the answer travel separately, so the event can
	// arrive first. If the answer takes longer than this, the event starts a reconcile.
	maxAnswerWait = time.Second
)

// Filter is the predicate of one controller, and remembers that controller's latest writes. Each reconcile gets a Filter of its own from
// Wrap, which shares these writes but has its own batches.
//
// A Filter is safe for concurrent use. Begin, BeginBatch and IsOutdated can be called on nil, which stands for a controller without
// IgnoreOwnStatus.
type Filter struct {
	predicate.Funcs
	writes *lru.Cache             // each *write, by the version that it replaces
	open   *atomic.Pointer[batch] // the batch that a write joins, if any
}

var _ extension.MetadataPredicate = (*Filter)(nil)

// version names one state of one object. The UID tells an object from an earlier one of the same name.
type version struct {
	uid             types.UID
	resourceVersion string
}

func versionOf(obj metav1.Object) version { return version{obj.GetUID(), obj.GetResourceVersion()} }

// write is one request that writes a status.
type write struct {
	batch    *batch        // nil for a write outside of keep.Status
	answered chan struct{} // closed when the request has ended
	result   string        // the new resourceVersion, set before answered is closed; empty if the write failed or changed nothing
}

// New returns a filter that knows of no write.
func New() *Filter { return &Filter{writes: lru.New(maxWrites), open: new(atomic.Pointer[batch])} }

// ReadsMetadataOnly implements extension.MetadataPredicate.
func (*Filter) ReadsMetadataOnly() {}

// Begin notes that the status of obj is about to be written, on condition of its resourceVersion. Call end when the write has
// ended, and obj has the answer.
func (f *Filter) Begin(obj metav1.Object) (end func()) {
	if f == nil {
		return func() {}
	}
	base, w := versionOf(obj), &write{batch: f.open.Load(), answered: make(chan struct{})}
	f.writes.Add(base, w)
	return func() {
		if versionOf(obj) != base {
			w.result = obj.GetResourceVersion()
		}
		close(w.answered)
	}
}

// resultOf returns the resourceVersion that obj got from an own write, or "" if no own write has replaced this version of obj. If such a
// write is still under way, it waits for the answer.
func (f *Filter) resultOf(obj metav1.Object) string {
	found, known := f.writes.Get(versionOf(obj))
	if !known {
		return ""
	}
	w := found.(*write)
	select {
	case <-w.answered:
		return w.result
	case <-time.After(maxAnswerWait):
		return ""
	}
}

// IsOutdated reports whether an own write has replaced this version of obj.
//
// A cache that does not wait for own writes can give a reconcile the object from before the last write. Normally the event of that write
// would start another reconcile, which would see the current object. But this filter drops that event, so the caller must bring about
// the next reconcile itself.
func (f *Filter) IsOutdated(obj metav1.Object) bool { return f != nil && f.resultOf(obj) != "" }

// Update implements predicate.Predicate. It rejects an update that consists of exactly one own write.
func (f *Filter) Update(e event.UpdateEvent) bool {
	result := f.resultOf(e.ObjectOld)
	return result == "" || result != e.ObjectNew.GetResourceVersion()
}

type contextKey struct{}

// reconciling is the value of contextKey.
type reconciling struct {
	filter *Filter
	key    types.NamespacedName
}

// Wrap returns a reconciler in whose context For finds f.
func Wrap[request comparable](f *Filter, r reconcile.TypedReconciler[request]) reconcile.TypedReconciler[request] {
	return reconcile.TypedFunc[request](func(ctx context.Context, req request) (reconcile.Result, error) {
		key, _ := any(req).(reconcile.Request) // the builder's For accepts no other type of request
		filter := &Filter{writes: f.writes, open: new(atomic.Pointer[batch])}
		return r.Reconcile(context.WithValue(ctx, contextKey{}, reconciling{filter: filter, key: key.NamespacedName}), req)
	})
}

// For returns the filter of a reconcile if obj has the namespace and name that are reconciled, and otherwise nil. It does not compare
// kinds. If the reconcile of one Site writes the status of a second Site, then the second Site's reconcile has not seen that change, so
// its event must pass.
func For(ctx context.Context, obj metav1.Object) *Filter {
	now, _ := ctx.Value(contextKey{}).(reconciling)
	if now.filter == nil || now.key != (types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}) {
		return nil
	}
	return now.filter
}

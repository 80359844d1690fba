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
	// maxWrites is how many writes are remembered. The event of a forgotten one starts a reconcile.
	maxWrites = 512
	// maxAnswerWait is how long an event waits for the answer that it has overtaken. Then it starts a reconcile.
	maxAnswerWait = time.Second
)

// Filter is the predicate of one controller. It is safe for concurrent use. Begin, BeginBatch and IsOutdated can be called on nil.
type Filter struct {
	predicate.Funcs
	writes *lru.Cache             // by the version that they replace
	open   *atomic.Pointer[batch] // the batch that a write joins, if any
}

var _ extension.MetadataPredicate = (*Filter)(nil)

type version struct {
	uid             types.UID
	resourceVersion string
}

func versionOf(obj metav1.Object) version { return version{obj.GetUID(), obj.GetResourceVersion()} }

type write struct {
	batch    *batch
	answered chan struct{}
	result   string // the new resourceVersion; set before answered is closed, and empty if there is none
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

// resultOf returns the resourceVersion that an own write has made of this one, or "".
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

// IsOutdated reports whether an own write has replaced this version. A cache that does not wait for own writes can return such
// a one, and no reconcile follows when it catches up.
func (f *Filter) IsOutdated(obj metav1.Object) bool { return f != nil && f.resultOf(obj) != "" }

// Update implements predicate.Predicate.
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
		key, _ := any(req).(reconcile.Request) // For accepts no other type
		filter := &Filter{writes: f.writes, open: new(atomic.Pointer[batch])}
		return r.Reconcile(context.WithValue(ctx, contextKey{}, reconciling{filter: filter, key: key.NamespacedName}), req)
	})
}

// For returns the filter of a reconcile's controller if obj is the object that is reconciled, and otherwise nil. A write to another
// object is news to that object.
func For(ctx context.Context, obj metav1.Object) *Filter {
	now, _ := ctx.Value(contextKey{}).(reconciling)
	if now.filter == nil || now.key != (types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}) {
		return nil
	}
	return now.filter
}

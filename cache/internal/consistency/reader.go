// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// Reader reads the objects of one source.
type Reader struct {
	gvk    schema.GroupVersionKind
	scope  *listwatch.Scope
	source *listwatch.Source
	store  *store.Store
	log    logr.Logger
	writes *ownwrites.Ledger
	live   *liveLimits

	// spansNamespaces says that the source has a namespaced kind in all namespaces.
	spansNamespaces bool

	// lateSince is when a read first waited in vain since the last event, in Unix nanoseconds, or 0.
	lateSince atomic.Int64
	// accepted counts own writes, and acceptedAtRefusal is its value when a live read was last forbidden.
	accepted, acceptedAtRefusal atomic.Int64

	awaited      atomic.Bool // NextEvent has been called
	tracksStalls atomic.Bool
	stalledFor   atomic.Int64 // a time.Duration
}

// New returns the reader of a source that was made with these arguments.
func New(source *listwatch.Source, gvk schema.GroupVersionKind, namespaced bool, scope *listwatch.Scope, log logr.Logger) *Reader {
	return &Reader{
		gvk: gvk, scope: scope, source: source, store: source.Store(), log: log,
		writes: ownwrites.NewLedger(source.Version), live: newLiveLimits(),
		spansNamespaces: namespaced && scope.RequestNamespace() == "",
	}
}

// Request is a List if it has a query, and otherwise a Get.
type Request struct {
	Key   types.NamespacedName
	Query *store.Query
}

// begin starts a read.
func (r *Reader) begin(req Request) *consistentRead {
	if req.Query == nil {
		return &consistentRead{of: r, selection: ownwrites.One(req.Key.Namespace, req.Key.Name)}
	}
	return &consistentRead{of: r, q: req.Query, selection: r.selectionOf(req.Query)}
}

// Read returns the requested objects, with all own writes from before the call.
func (r *Reader) Read(ctx context.Context, req Request) ([]store.Item, error) {
	read := r.begin(req)
	if read.pending = r.writes.Pending(read.selection); read.pending.IsEmpty() {
		return read.findIn(nil)
	}
	changed := r.writes.Changed()
	result := read.try()
	if !result.done() {
		result = read.wait(ctx, changed, result.behind)
	}
	return result.found, result.err
}

// ReadServer is Read without the store, for a source that does not run or cannot watch.
func (r *Reader) ReadServer(ctx context.Context, req Request) ([]store.Item, error) {
	read := r.begin(req)
	if r.scope.HasOwnTransform() {
		read.selection.Labels = nil // it may change them
	}
	objects := map[string]ownwrites.Object{}
	_, err := r.list(ctx, read.selection, r.source.Version(), objects)
	switch {
	case err == nil:
		return read.findIn(&ownwrites.Fact{Objects: objects})
	case apierrors.IsNotFound(err): // the error that the mapper has for a kind that was never installed
		return nil, &meta.NoKindMatchError{GroupKind: r.gvk.GroupKind(), SearchedVersions: []string{r.gvk.Version}}
	}
	return nil, fmt.Errorf("read %s from the API server: %w", r.gvk, err)
}

// Current returns the stored object under a key, or nil if there is any doubt that the server has the same. It does not wait.
func (r *Reader) Current(key types.NamespacedName) any {
	if !r.source.Status().Current || r.IsLate() {
		return nil
	}
	read := r.begin(Request{Key: key})
	read.pending = r.writes.Pending(read.selection)
	if found := read.tryIn(nil).found; len(found) > 0 {
		return found[0].Object
	}
	return nil
}

// Unconfirmed returns the number of own writes that the store may lack. It is a single atomic load.
func (r *Reader) Unconfirmed() int { return r.writes.Len() }

// WroteSinceRefusal reports whether the server has accepted a write since it last forbade a live read.
func (r *Reader) WroteSinceRefusal() bool { return r.accepted.Load() != r.acceptedAtRefusal.Load() }

// OnEvent must be called for each event after the store has applied it.
func (r *Reader) OnEvent(obj any) {
	r.lateSince.Store(0)
	if r.writes.Len() > 0 || r.awaited.Load() {
		key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj)
		r.writes.Event(key, store.VersionOf(obj))
	}
}

// NextEvent returns a channel that is closed at the next event, or earlier.
func (r *Reader) NextEvent() <-chan struct{} {
	r.awaited.Store(true)
	return r.writes.Changed()
}

// OnRestore must be called when the source has found the server restored from a backup. Reads then ask the server until the store
// is filled again.
func (r *Reader) OnRestore() { r.writes.Reset() }

// stored returns the stored object under a key, or nil.
func (r *Reader) stored(key string) metav1.Object {
	m, _ := r.store.Get(key).(metav1.Object)
	return m
}

// selectionOf returns the part of a query that the API server can apply.
func (r *Reader) selectionOf(q *store.Query) ownwrites.Selection {
	s := q.Selection(r.spansNamespaces)
	if r.source.Status().ChangesLabels {
		s.Labels = nil
	}
	return s
}

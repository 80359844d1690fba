// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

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

// A Reader serves the reads of one informer, with read-your-writes consistency. The informer's
// store lags behind the API server, so it may not yet show a write by one of the cache's own
// clients (an own write). The Reader remembers these writes, and a read that one of them affects
// waits for the watch or asks the API server (a live read).
type Reader struct {
	gvk    schema.GroupVersionKind
	scope  *listwatch.Scope
	source *listwatch.Source
	store  *store.Store
	log    logr.Logger
	writes *ownwrites.Ledger
	live   *liveLimits

	// spansNamespaces is set if the kind is namespaced and the source watches all namespaces.
	spansNamespaces bool

	// lateSince is when a read first gave up waiting for the watch, in Unix nanoseconds. Every
	// event resets it to 0.
	lateSince atomic.Int64

	// writeCount counts the own writes that the server has, or may have, accepted.
	// writeCountAtRefusal is its value at the start of the last live read that was forbidden.
	writeCount, writeCountAtRefusal atomic.Int64

	signalsEvents atomic.Bool  // set by the first call of NextEvent
	tracksStalls  atomic.Bool  // set by the first call of StalledFor
	stalledFor    atomic.Int64 // a time.Duration; see StalledFor
}

// New returns a Reader for source. gvk, namespaced and scope must describe that source.
func New(source *listwatch.Source, gvk schema.GroupVersionKind, namespaced bool, scope *listwatch.Scope, log logr.Logger) *Reader {
	return &Reader{
		gvk:             gvk,
		scope:           scope,
		source:          source,
		store:           source.Store(),
		log:             log,
		writes:          ownwrites.NewLedger(source.Version),
		live:            newLiveLimits(),
		spansNamespaces: namespaced && scope.RequestNamespace() == "",
	}
}

// A Request describes a read: a List if Query is set, and otherwise a Get of Key.
type Request struct {
	Key   types.NamespacedName
	Query *store.Query
}

// newRead prepares a consistentRead for req. The caller sets its pending field if the read has to
// reflect own writes.
func (r *Reader) newRead(req Request) *consistentRead {
	if req.Query == nil {
		return &consistentRead{reader: r, selection: ownwrites.One(req.Key.Namespace, req.Key.Name)}
	}
	return &consistentRead{reader: r, query: req.Query, selection: r.selectionOf(req.Query)}
}

// Read returns the requested objects. They reflect every own write that ended before the call.
func (r *Reader) Read(ctx context.Context, req Request) ([]store.Item, error) {
	read := r.newRead(req)
	read.pending = r.writes.Pending(read.selection)
	if read.pending.IsEmpty() {
		return read.findIn(storeSnapshot{r}) // the store is new enough
	}

	// Get the channel before the first attempt, so that we can't miss an event in between.
	changed := r.writes.Changed()
	result := read.try()
	if !result.done() {
		result = read.wait(ctx, changed, result.behind)
	}
	return result.found, result.err
}

// ReadServer is like Read, but always asks the API server. Use it for a source that is not running
// or cannot watch.
func (r *Reader) ReadServer(ctx context.Context, req Request) ([]store.Item, error) {
	read := r.newRead(req)
	if r.scope.HasOwnTransform() {
		// The transform may change labels, so the selector can only be applied afterwards.
		read.selection.Labels = nil
	}

	objects := map[string]ownwrites.Object{}
	_, err := r.list(ctx, read.selection, r.source.Version(), objects)
	switch {
	case err == nil:
		return read.findIn(liveSnapshot{result: &ownwrites.Fact{Objects: objects}, store: r.store})
	case apierrors.IsNotFound(err):
		// The kind is gone. Return the error that the RESTMapper gives for a kind that was never
		// installed.
		return nil, &meta.NoKindMatchError{GroupKind: r.gvk.GroupKind(), SearchedVersions: []string{r.gvk.Version}}
	}
	return nil, fmt.Errorf("read %s from the API server: %w", r.gvk, err)
}

// Current returns the stored object with the given key, for a client that must decide whether it
// can skip a write. It returns nil if there is any sign that the server has a different object. It
// does not wait.
func (r *Reader) Current(key types.NamespacedName) any {
	if !r.source.Status().Current || r.IsLate() {
		return nil
	}

	read := r.newRead(Request{Key: key})
	read.pending = r.writes.Pending(read.selection)
	if found := read.tryIn(storeSnapshot{r}).found; len(found) > 0 {
		return found[0].Object
	}
	return nil
}

// Unconfirmed returns the number of own writes and live reads that the store may not reflect yet.
// It is a single atomic load, so it is cheap enough to call for every read.
func (r *Reader) Unconfirmed() int { return r.writes.Len() }

// WroteSinceRefusal reports whether the server has accepted an own write since it last forbade a
// live read.
func (r *Reader) WroteSinceRefusal() bool { return r.writeCount.Load() != r.writeCountAtRefusal.Load() }

// OnEvent tells the reader about a watch event, which may confirm an own write and wake the reads
// that wait for it. It must be called for each event, after the store has applied it.
func (r *Reader) OnEvent(obj any) {
	r.lateSince.Store(0)

	// Avoid taking the lock of r.writes if there is no write to confirm and nobody to wake.
	if r.writes.Len() > 0 || r.signalsEvents.Load() {
		key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj)
		r.writes.ObserveEvent(key, store.VersionOf(obj))
	}
}

// markLate records that a read has given up waiting for the watch. Until the next event arrives,
// later reads skip that initial wait.
func (r *Reader) markLate() { r.lateSince.CompareAndSwap(0, time.Now().UnixNano()) }

func (r *Reader) isMarkedLate() bool { return r.lateSince.Load() != 0 }

// NextEvent returns a channel that is closed at the next event, or earlier.
func (r *Reader) NextEvent() <-chan struct{} {
	r.signalsEvents.Store(true)
	return r.writes.Changed()
}

// OnRestore must be called when the source detects that the server was restored from a backup.
// Reads then go to the server until the store has been filled again.
func (r *Reader) OnRestore() { r.writes.Reset() }

// stored returns the stored object under a key, or nil.
func (r *Reader) stored(key string) metav1.Object {
	m, _ := r.store.Get(key).(metav1.Object)
	return m
}

// selectionOf returns the part of a query that the API server can evaluate. That excludes the label
// selector if the cache's transform changes labels, because the server sees the original ones.
func (r *Reader) selectionOf(q *store.Query) ownwrites.Selection {
	s := q.Selection(r.spansNamespaces)
	if r.source.Status().ChangesLabels {
		s.Labels = nil
	}
	return s
}

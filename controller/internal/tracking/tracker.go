// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"errors"
	"sync/atomic"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// sourceName identifies the tracker in logs and in the causes of a reconcile.
const sourceName = "tracked reads"

// A Tracker is a source that queues a key whenever an object read by its last reconcile changes.
type Tracker[request comparable] struct {
	cache    cache.Cache
	declared Declared
	current  atomic.Pointer[run[request]] // nil while the controller does not run
}

var _ source.TypedRunner[string] = (*Tracker[string])(nil)

// New returns a Tracker for the reads of clients that use c. The caller must add it to the
// controller as a source, and wrap the controller's reconciler with [Tracker.Wrap].
func New[request comparable](c cache.Cache, declared Declared) *Tracker[request] {
	return &Tracker[request]{cache: c, declared: declared}
}

func (t *Tracker[request]) String() string { return sourceName }

// Validate returns an error if the cache cannot serve a tracker.
func (t *Tracker[request]) Validate() error {
	if _, ok := embedded.Find[extension.Cache](t.cache); !ok {
		return errors.New("TrackReads needs a manager whose cache is or embeds the result of cache.New")
	}
	return nil
}

// Start implements source.TypedSource.
func (t *Tracker[request]) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[request]) error {
	_, err := t.StartRun(ctx, queue)
	return err
}

// StartRun implements source.TypedRunner. Each run begins with no recorded reads, because a
// restarted controller reconciles all keys anyway.
func (t *Tracker[request]) StartRun(ctx context.Context, queue workqueue.TypedRateLimitingInterface[request]) (source.Run, error) {
	informers, ok := embedded.Find[extension.Cache](t.cache)
	if !ok {
		return nil, t.Validate()
	}

	r := &run[request]{
		ctx:      ctx,
		queue:    queue,
		cache:    informers,
		declared: &t.declared,
		done:     make(chan struct{}),
		watches:  map[extension.Feed]*watch[request]{},
		missing:  map[missingKey]*missingKind[request]{},
		readers:  map[request]*readSet[request]{},
	}
	t.current.Store(r)

	go func() {
		defer close(r.done)
		r.maintain()
		t.current.CompareAndSwap(r, nil)
	}()
	return r, nil
}

// Wrap returns a reconciler whose reads are tracked while the controller runs.
func (t *Tracker[request]) Wrap(inner reconcile.TypedReconciler[request]) reconcile.TypedReconciler[request] {
	return reconcile.TypedFunc[request](func(ctx context.Context, key request) (reconcile.Result, error) {
		r := t.current.Load()
		if r == nil {
			return inner.Reconcile(ctx, key)
		}

		reader := r.begin(key)
		defer r.end(reader)

		// Package keep asks the watcher which kinds are watched, and the client reports each read
		// to the observer.
		ctx = reads.WithWatcher(ctx, watcher[request]{reader, ctx})
		return inner.Reconcile(context.WithValue(ctx, extension.ReadObserverKey{}, reader), key)
	})
}

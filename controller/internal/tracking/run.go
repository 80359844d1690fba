// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// run has the watches and notes of one run of a controller.
type run[request comparable] struct {
	ctx      context.Context // ends when the controller stops
	queue    workqueue.TypedRateLimitingInterface[request]
	cache    extension.Cache
	declared *Declared
	done     chan struct{}
	sawRead  atomic.Bool // or has logged that it did not

	// subscribing is held while a watch is added. That waits for the informer, so events must not wait for it.
	subscribing sync.Mutex

	mu      sync.Mutex // also guards all readers and indexes
	watches map[extension.Feed]*watch[request]
	missing map[missingKey]*missingKind[request]
	readers map[request]*reader[request]
	peak    int // the most readers since the maps were made
}

// watch is the handler of one kind, with the notes that its events look at.
type watch[request comparable] struct {
	feed         extension.Feed
	subscription extension.Subscription
	kind         schema.GroupKind
	owns         []Owned
	filters      []Filter
	notes        index[*reader[request]]
	wasRemoved   atomic.Bool // when maintain or a read last looked
}

// WaitForSync implements source.Run. Nothing is watched before the first read.
func (r *run[request]) WaitForSync(context.Context) error { return nil }

// Done implements source.Run.
func (r *run[request]) Done() <-chan struct{} { return r.done }

// begin drops the notes of a key. What the new reconcile does not read cannot affect it.
func (r *run[request]) begin(key request) *reader[request] {
	next := &reader[request]{run: r, key: key, active: &activity{}}
	next.name, _ = embedded.Find[types.NamespacedName](key)
	if r.declared.For != nil {
		next.subject, _ = r.cache.FeedOf(r.ctx, extension.Read{Into: r.declared.For}) // without one, the notes stay
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := r.readers[key]; last != nil {
		r.drop(last)
	}
	r.readers[key] = next
	r.peak = max(r.peak, len(r.readers))
	return next
}

// end keeps the notes of a reconcile, unless its key is gone.
func (r *run[request]) end(ended *reader[request]) {
	if !r.sawRead.Load() && !r.sawRead.Swap(true) {
		log.FromContext(r.ctx).Info("TrackReads has seen no read in the first reconcile. " +
			"It tracks only reads with the reconcile's context, by a client that reads from the manager's cache")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	ended.active = nil
	if len(ended.notes) == 0 || ended.isGone() {
		r.drop(ended)
	}
}

// drop removes a reader with its notes. The caller holds mu.
func (r *run[request]) drop(old *reader[request]) {
	for _, n := range old.notes {
		n.remove()
	}
	old.notes, old.active = nil, nil
	if r.readers[old.key] == old {
		delete(r.readers, old.key)
	}
}

func (r *run[request]) findWatch(feed extension.Feed) *watch[request] {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.watches[feed]
}

// watchFor returns the watch that tells of changes to the result of a read. It adds one if there is none.
func (r *run[request]) watchFor(ctx context.Context, read extension.Read) (*watch[request], error) {
	feed, err := r.cache.FeedOf(ctx, read)
	if err != nil {
		return nil, err
	}
	if w := r.findWatch(feed); w != nil {
		return w, nil
	}

	w := &watch[request]{feed: feed, kind: read.Kind.GroupKind(), owns: r.declared.ownsFor(ctx, read, feed)}
	w.filters = r.declared.filtersOf(w.kind)

	// Another worker may have added the watch meanwhile.
	r.subscribing.Lock()
	defer r.subscribing.Unlock()
	if other := r.findWatch(feed); other != nil {
		return other, nil
	}
	if err := r.ctx.Err(); err != nil { // nobody would remove the handler
		return nil, err
	}
	if w.subscription, err = feed.Subscribe(r.eventHandler(w)); err != nil {
		return nil, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.watches[feed] = w
	return w, nil
}

// keysOf returns the keys that depend on an object, except those for which For or Owns decides.
func (r *run[request]) keysOf(w *watch[request], obj client.Object) (keys []request) {
	state := &changed{Object: obj, labels: obj.GetLabels(), indexValues: w.feed.IndexValues}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, reader := range w.notes.readersOf(state) {
		if !r.declared.isOwnObject(reader.name, w.kind, client.ObjectKeyFromObject(obj)) && !r.declared.isChild(w.owns, reader.name, obj) {
			keys = append(keys, reader.key)
		}
	}
	return keys
}

// enqueue adds a key for another reason than an event.
func (r *run[request]) enqueue(key request, after time.Duration, object types.NamespacedName) {
	if causal, ok := r.queue.(priorityqueue.Causal[request]); ok {
		causal.AddWithCause(priorityqueue.AddOpts{After: after}, priorityqueue.Cause{Source: sourceName, Event: priorityqueue.Generic, Object: object}, key)
	} else {
		r.queue.AddAfter(key, after)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/extension"
)

const (
	// retryInterval is how often missing and stopped kinds are looked at.
	retryInterval = 5 * time.Second

	// sweepInterval is how often keys are looked for that went without a reconcile: a predicate has dropped the deletion, or
	// the namespace has left the cache.
	sweepInterval = time.Minute
)

// missingKey names a kind that could not be watched, in the form of a read.
type missingKey struct {
	kind schema.GroupVersionKind
	into reflect.Type
	live bool
}

// missingKind has the readers that wait for a kind, usually for its installation.
type missingKind[request comparable] struct {
	read  extension.Read
	notes index[*reader[request]]
}

// noteMissing has the key queued when the kind of a read can be watched.
func (r *reader[request]) noteMissing(read extension.Read) {
	key := missingKey{read.Kind, reflect.TypeOf(read.Into), read.Live}
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	if r.active == nil {
		return
	}
	m := r.run.missing[key]
	if m == nil {
		blank := reflect.New(key.into.Elem()).Interface().(runtime.Object) // the caller goes on using its own
		if apiutil.FormOf(blank) != apiutil.Typed {
			blank.GetObjectKind().SetGroupVersionKind(read.Into.GetObjectKind().GroupVersionKind())
		}
		read.Into = blank
		m = &missingKind[request]{read: read}
		r.run.missing[key] = m
	}
	r.notes = append(r.notes, m.notes.add(r, nil, property{}))
}

// maintain does what no event prompts, until the controller stops. Then it removes the handlers.
func (r *run[request]) maintain() {
	retry, sweep := time.NewTicker(retryInterval), time.NewTicker(sweepInterval)
	defer retry.Stop()
	defer sweep.Stop()
	for {
		select {
		case <-retry.C:
			r.endWatches(extension.Feed.IsStopped)
			r.noticeRemovals()
			r.retryMissing()
		case <-sweep.C:
			r.dropGone()
		case <-r.ctx.Done():
			r.endWatches(func(extension.Feed) bool { return true })
			return
		}
	}
}

// endWatches removes the handlers of some kinds. Their readers are queued, so that they watch again what they still need.
func (r *run[request]) endWatches(ends func(extension.Feed) bool) {
	r.subscribing.Lock()
	defer r.subscribing.Unlock()
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.watches))
	r.mu.Unlock()
	for _, w := range all {
		if !ends(w.feed) {
			continue
		}
		if err := w.subscription.Cancel(); err != nil {
			log.FromContext(r.ctx).Error(err, "Could not remove an event handler from its informer")
		}
		r.wake(&w.notes, func() { delete(r.watches, w.feed) })
	}
}

// retryMissing queues the readers of each kind that can be watched now, and forgets kinds that nobody waits for.
func (r *run[request]) retryMissing() {
	r.mu.Lock()
	maps.DeleteFunc(r.missing, func(_ missingKey, m *missingKind[request]) bool { return len(m.notes.notes) == 0 })
	waiting := maps.Clone(r.missing)
	r.mu.Unlock()
	for key, m := range waiting {
		if feed, err := r.cache.FeedOf(r.ctx, m.read); err == nil && !feed.IsRemoved() {
			r.wake(&m.notes, func() { delete(r.missing, key) })
		}
	}
}

// noticeRemovals queues the readers of each kind that the server has just lost. Their reads fail now, and so they wait for it.
func (r *run[request]) noticeRemovals() {
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.watches))
	r.mu.Unlock()
	for _, w := range all {
		removed := w.feed.IsRemoved()
		wasRemoved := w.wasRemoved.Swap(removed)
		if removed && !wasRemoved {
			r.wake(&w.notes, func() {})
		}
	}
}

// wake queues all readers in an index. It calls forget under the same lock as it collects them, so that no note comes between.
func (r *run[request]) wake(notes *index[*reader[request]], forget func()) {
	r.mu.Lock()
	forget()
	readers := notes.allReaders()
	r.mu.Unlock()
	for _, reader := range readers {
		if r.ctx.Err() == nil {
			r.enqueue(reader.key, 0, types.NamespacedName{})
		}
	}
}

// dropGone drops the notes of keys whose object does not exist.
func (r *run[request]) dropGone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, reader := range r.readers {
		if reader.active == nil && reader.isGone() {
			r.drop(reader)
		}
	}

	if len(r.readers) < r.peak/4 { // a map never shrinks, not even in maps.Clone
		r.readers, r.peak = maps.Collect(maps.All(r.readers)), len(r.readers)
		for _, w := range r.watches {
			w.notes.notes = maps.Collect(maps.All(w.notes.notes))
		}
	}
}

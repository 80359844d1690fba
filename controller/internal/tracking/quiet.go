// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/internal/reads"
)

// This file drops the events of "quiet" writes, such as the one with which keep.FinalizerUsing removes
// its finalizer from a Secret that a thousand objects read.
//
// Comparing the two objects in an event would not do, because the watch for live reads has only their
// metadata, and one event can cover several changes. An event is therefore dropped only if it leads
// from exactly the version before a quiet write to the version in its response.

// maxQuietWrites is how many writes a controller remembers. The event of a forgotten one passes.
const maxQuietWrites = 1024

// quietWrites holds the latest quiet writes of a controller. The zero value is ready to use.
type quietWrites struct {
	mu     sync.Mutex
	byBase *lru.Cache // maps objectVersion to *quietStep; nil until the first write
}

type objectVersion struct {
	object  types.UID
	version string
}

// A quietStep describes the writes that are based on one version. At most one of them succeeds.
type quietStep struct {
	inFlight int
	written  string   // the version that the successful write has produced
	waiting  []func() // are called, without the lock, once inFlight is zero
}

var _ reads.Quieter = watcher[string]{}

// BeginQuietWrite implements reads.Quieter.
func (w watcher[request]) BeginQuietWrite(object types.UID, version string) (end func(written string)) {
	return w.readSet.run.quiet.begin(objectVersion{object, version})
}

func (q *quietWrites) begin(base objectVersion) (end func(written string)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byBase == nil {
		q.byBase = lru.New(maxQuietWrites)
	}

	step := q.stepFrom(base)
	if step == nil {
		step = &quietStep{}
		q.byBase.Add(base, step)
	}
	step.inFlight++

	return func(written string) {
		for _, resume := range q.end(step, written) {
			resume()
		}
	}
}

// end records the result of a write, and returns the functions that have waited for it.
func (q *quietWrites) end(step *quietStep, written string) (waiting []func()) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if written != "" {
		step.written = written
	}
	step.inFlight--
	if step.inFlight == 0 {
		waiting, step.waiting = step.waiting, nil
	}
	return waiting
}

// stepFrom returns the writes that are based on a version, or nil. The caller must hold mu.
func (q *quietWrites) stepFrom(base objectVersion) *quietStep {
	value, _ := q.byBase.Get(base)
	step, _ := value.(*quietStep)
	return step
}

// holdsBack reports whether an update is, or may be, the event of a quiet write. An event can arrive
// before the response, so if it turns out to be somebody else's, deliver is called later.
func (q *quietWrites) holdsBack(e event.UpdateEvent, deliver func()) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byBase == nil {
		return false
	}

	version := e.ObjectNew.GetResourceVersion()
	step := q.stepFrom(objectVersion{e.ObjectOld.GetUID(), e.ObjectOld.GetResourceVersion()})
	switch {
	case step == nil:
		return false
	case step.inFlight == 0:
		return step.written == version
	}

	step.waiting = append(step.waiting, func() {
		if !q.holdsBack(e, deliver) {
			deliver()
		}
	})
	return true
}

// dropQuietWrites returns a predicate that rejects the events of the controller's quiet writes.
func (r *run[request]) dropQuietWrites(w *watch[request]) predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return !r.quiet.holdsBack(e, func() {
			for _, key := range append(r.keysOf(w, e.ObjectOld), r.keysOf(w, e.ObjectNew)...) {
				r.enqueue(key, 0, client.ObjectKeyFromObject(e.ObjectNew))
			}
		})
	}}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// A consistentRead is a Get or List that must reflect every own write that ended before it began.
type consistentRead struct {
	reader    *Reader
	query     *store.Query        // nil for a Get
	selection ownwrites.Selection // the part of the read that the API server can evaluate
	pending   ownwrites.Pending   // the facts that the result must agree with
}

// A readResult is the outcome of a read, or of one attempt at it.
type readResult struct {
	found []store.Item
	err   error

	// behind holds facts that the data does not reflect yet. If there are any, the attempt has no
	// result, and found and err are unset.
	behind []*ownwrites.Fact
}

func (r readResult) done() bool { return len(r.behind) == 0 }

// wait retries the read at each watch event, while fallBack turns to the API server in the
// background. It returns whichever result comes first. changed signals the first retry, and behind
// comes from the caller's failed attempt.
func (r *consistentRead) wait(ctx context.Context, changed <-chan struct{}, behind []*ownwrites.Fact) readResult {
	var fallback sync.WaitGroup
	defer fallback.Wait()
	ctx, cancel := context.WithTimeout(ctx, listwatch.MaxWait)
	defer cancel()

	fallbackResult := make(chan readResult, 1)
	fallback.Go(func() { fallbackResult <- r.fallBack(ctx, behind) })

	for {
		select {
		case result := <-fallbackResult:
			return result
		case <-changed:
		}

		// Take the next channel before the attempt, so that no event in between is missed.
		changed = r.reader.writes.Changed()
		start := time.Now()
		if result := r.try(); result.done() {
			return result
		}

		// Back off after a slow attempt. Retrying a large List at every event would keep the
		// informer from catching up.
		if elapsed := time.Since(start); elapsed > time.Millisecond {
			_ = listwatch.Sleep(ctx, 4*elapsed)
		}
	}
}

// try attempts the read on the store, and then on the results of recent live reads. If none of them
// is new enough, it returns the facts that the store lacks.
func (r *consistentRead) try() readResult {
	result := r.tryIn(nil)
	if result.done() {
		return result
	}

	for _, list := range r.reader.writes.RecentLiveReads(r.selection) {
		if listResult := r.tryIn(list); listResult.done() {
			return listResult
		}
	}
	return result
}

// tryIn is like findIn, but returns the objects only if they agree with the pending facts.
func (r *consistentRead) tryIn(list *ownwrites.Fact) readResult {
	s := &snapshot{read: r, list: list}
	if behind := r.pending.TryRead(s); len(behind) > 0 {
		return readResult{behind: behind}
	}
	return s.result // set by s.Read, which TryRead has called
}

// findIn performs the read on list, the result of a live read, or on the store if list is nil.
func (r *consistentRead) findIn(list *ownwrites.Fact) ([]store.Item, error) {
	switch {
	case r.query == nil:
		if obj := r.getIn(list, r.selection.Key()); obj != nil {
			return []store.Item{{Key: r.selection.Key(), Object: obj}}, nil
		}
		return nil, nil
	case list == nil:
		return r.reader.store.Find(r.query)
	}

	objects := make([]any, 0, len(list.Objects))
	for _, obj := range list.Objects {
		objects = append(objects, obj)
	}
	return r.reader.store.Filter(objects, r.query)
}

// getIn returns the object with the given key from list, or from the store if list is nil. It
// returns nil if there is no such object.
func (r *consistentRead) getIn(list *ownwrites.Fact, key string) metav1.Object {
	if list == nil {
		return r.reader.stored(key)
	}
	obj, _ := list.Objects[key].(metav1.Object)
	return obj
}

// snapshot implements ownwrites.Snapshot for one attempt of a read.
type snapshot struct {
	read   *consistentRead
	list   *ownwrites.Fact // nil for the store
	result readResult
}

func (s *snapshot) Version() string {
	if s.list == nil {
		return s.read.reader.source.Version()
	}
	return s.list.Version()
}

func (s *snapshot) Get(key string) metav1.Object { return s.read.getIn(s.list, key) }

// Read performs the read, and also saves the outcome in s.result.
func (s *snapshot) Read() map[string]metav1.Object {
	s.result.found, s.result.err = s.read.findIn(s.list)

	objects := make(map[string]metav1.Object, len(s.result.found))
	for _, it := range s.result.found {
		if obj, ok := it.Object.(metav1.Object); ok {
			objects[it.Key] = obj
		}
	}
	return objects
}

// MaySelect reports whether the List may return obj, which comes from a write or from a live read.
// If too little is known about obj to rule that out, MaySelect returns true.
func (s *snapshot) MaySelect(key string, obj ownwrites.Object) bool {
	query := s.read.query
	stored, _ := obj.(metav1.Object)
	if written, ok := obj.(*writtenObject); ok {
		// The labels often settle the question, which saves decoding the write's response.
		if written.labels != nil {
			if selected, certain := query.MaySelect(key, written.labels); certain {
				return selected
			}
		}
		if written.stored != nil {
			stored = written.stored()
		}
	}

	if stored == nil {
		return true
	}
	found, err := s.read.reader.store.Filter([]any{stored}, query)
	return err != nil || len(found) > 0
}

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

// consistentRead is a Get or List that must show the own writes from before it began.
type consistentRead struct {
	of        *Reader
	q         *store.Query        // nil for a Get
	selection ownwrites.Selection // as much of the read as the server understands
	pending   ownwrites.Pending
}

// readResult is the end of a read, or of one attempt.
type readResult struct {
	found  []store.Item
	err    error
	behind []*ownwrites.Fact // if there are any, the attempt has no result
}

func (r readResult) done() bool { return len(r.behind) == 0 }

// wait waits for the watch and for the fall-back to the API server, and returns the result of whichever is first.
func (r *consistentRead) wait(ctx context.Context, changed <-chan struct{}, behind []*ownwrites.Fact) readResult {
	var fallback sync.WaitGroup
	defer fallback.Wait()
	ctx, cancel := context.WithTimeout(ctx, listwatch.MaxWait)
	defer cancel()
	live := make(chan readResult, 1)
	fallback.Go(func() { live <- r.fallBack(ctx, behind) })
	for {
		select {
		case result := <-live:
			return result
		case <-changed:
		}
		changed = r.of.writes.Changed()
		began := time.Now()
		if result := r.try(); result.done() {
			return result
		}
		if took := time.Since(began); took > time.Millisecond {
			_ = listwatch.Sleep(ctx, 4*took) // a large List that is tried at each event would keep the informer from catching up
		}
	}
}

// try reads from the store, or else from the result of an earlier live read, if that is new enough.
func (r *consistentRead) try() readResult {
	result := r.tryIn(nil)
	if result.done() {
		return result
	}
	for _, list := range r.of.writes.Lists(r.selection) {
		if shared := r.tryIn(list); shared.done() {
			return shared
		}
	}
	return result
}

func (r *consistentRead) tryIn(list *ownwrites.Fact) readResult {
	s := &snapshot{read: r, list: list}
	if behind := r.pending.Behind(s); len(behind) > 0 {
		return readResult{behind: behind}
	}
	return s.result
}

// findIn performs the read on the result of a live read or, if that is nil, on the store.
func (r *consistentRead) findIn(list *ownwrites.Fact) ([]store.Item, error) {
	switch {
	case r.q == nil:
		if obj := r.getIn(list, r.selection.Key()); obj != nil {
			return []store.Item{{Key: r.selection.Key(), Object: obj}}, nil
		}
		return nil, nil
	case list == nil:
		return r.of.store.Find(r.q)
	}
	objects := make([]any, 0, len(list.Objects))
	for _, obj := range list.Objects {
		objects = append(objects, obj)
	}
	return r.of.store.Filter(objects, r.q)
}

func (r *consistentRead) getIn(list *ownwrites.Fact, key string) metav1.Object {
	if list == nil {
		return r.of.stored(key)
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
		return s.read.of.source.Version()
	}
	return s.list.Version()
}

func (s *snapshot) Get(key string) metav1.Object { return s.read.getIn(s.list, key) }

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

func (s *snapshot) MaySelect(key string, obj ownwrites.Object) bool {
	q := s.read.q
	stored, _ := obj.(metav1.Object)
	if written, ok := obj.(*writtenObject); ok {
		if written.labels != nil {
			if selected, certain := q.MaySelect(key, written.labels); certain {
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
	found, err := s.read.of.store.Filter([]any{stored}, q)
	return err != nil || len(found) > 0
}

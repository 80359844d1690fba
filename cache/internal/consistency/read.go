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

// A consistentRead is a Get or List in progress. It must reflect every write that the cache's own
// clients finished before it began.
//
// Those writes, and the results of earlier reads from the API server (live reads), are described by
// facts such as "object a existed at resourceVersion 100". The read tries the store and recent live
// reads, and accepts the first result that agrees with its facts.
type consistentRead struct {
	reader    *Reader
	query     *store.Query        // nil for a Get
	selection ownwrites.Selection // the part of the read that the API server can evaluate
	pending   ownwrites.Pending   // the facts that the result must agree with
}

func (r *consistentRead) isGet() bool { return r.query == nil }

// A readResult is the outcome of a read, or of one attempt at it.
type readResult struct {
	found []store.Item
	err   error

	// behind holds the facts that made the attempt fail, because the data is too old to reflect them.
	// If there are any, found and err are unset.
	behind []*ownwrites.Fact
}

func (r readResult) done() bool { return len(r.behind) == 0 }

// wait finishes a read whose first attempt found the store too old. It retries on each watch event
// while fallBack asks the API server in the background, and returns whichever result comes first.
//
// changed is closed when the first retry is due, and behind holds the facts that blocked the first
// attempt.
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

		// Get the next channel before the attempt, so that we can't miss an event in between.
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
	result := r.tryIn(storeSnapshot{r.reader})
	if result.done() {
		return result
	}

	for _, liveRead := range r.reader.writes.RecentLiveReads(r.selection) {
		liveResult := r.tryIn(liveSnapshot{result: liveRead, store: r.reader.store})
		if liveResult.done() {
			return liveResult
		}
	}
	return result
}

// tryIn performs the read on a snapshot, and checks the result against the pending facts. If the
// snapshot is too old, it returns the facts that block the read instead of any objects.
func (r *consistentRead) tryIn(s snapshot) readResult {
	check := r.pending.Check(s)

	// Check for missing objects first, because that can be done without performing the read.
	if behind := check.Missing(r.maySelect); len(behind) > 0 {
		return readResult{behind: behind}
	}

	found, err := r.findIn(s)
	if behind := check.Outdated(objectsByKey(found)); len(behind) > 0 {
		return readResult{behind: behind}
	}
	return readResult{found: found, err: err}
}

// findIn performs the read on a snapshot, without checking that the snapshot is new enough.
func (r *consistentRead) findIn(s snapshot) ([]store.Item, error) {
	if !r.isGet() {
		return s.Find(r.query)
	}

	key := r.selection.Key()
	obj := s.Get(key)
	if obj == nil {
		return nil, nil
	}
	return []store.Item{{Key: key, Object: obj}}, nil
}

func objectsByKey(items []store.Item) map[string]metav1.Object {
	objects := make(map[string]metav1.Object, len(items))
	for _, item := range items {
		if obj, ok := item.Object.(metav1.Object); ok {
			objects[item.Key] = obj
		}
	}
	return objects
}

// maySelect reports whether obj, which comes from a write or a live read, could be part of the
// List's result. If it can't, the List need not wait for it. When in doubt, maySelect returns true.
func (r *consistentRead) maySelect(key string, obj ownwrites.Object) bool {
	stored, _ := obj.(metav1.Object)
	if written, ok := obj.(*writtenObject); ok {
		// The labels often settle the question, which saves decoding the write's response.
		if written.labels != nil {
			if selected, certain := r.query.MaySelect(key, written.labels); certain {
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
	found, err := r.reader.store.Filter([]any{stored}, r.query)
	return err != nil || len(found) > 0
}

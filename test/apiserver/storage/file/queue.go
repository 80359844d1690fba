// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"sync"
)

// request holds the writes of one caller. All of them are made or none.
type request struct {
	ctx    context.Context
	writes []write
	// run, if set, is called instead of writing. No commit is under way meanwhile.
	run func() error

	wake    chan struct{} // receives once: the request is done, or its caller has to commit the next batch
	done    bool          // set before wake receives, if the request is done
	err     error
	rev     int64    // revision of the last write, or of the store if nothing was written
	applied bool     // whether the conditions held
	current *version // what the first condition that failed has found, nil if the key did not exist
}

// write is an op with its condition.
type write struct {
	op
	// expect is the revision of the key's present version: 0 if the key must not exist, anyRevision for no condition.
	expect int64
	// created is the revision at which the key was created, if the write restores an older object. Otherwise it is 0.
	created int64
}

// anyRevision makes a write unconditional.
const anyRevision = -1

// queue combines the writes of concurrent callers into batches, each of which is synced once (group commit). The callers
// do the work themselves: the first one commits the batch, and the requests that arrive meanwhile form the next batch,
// which one of their callers commits. A single writer thus never has to wait for another goroutine.
type queue struct {
	mu         sync.Mutex
	idle       *sync.Cond // committing has become false
	pending    []*request
	committing bool
	closed     bool
}

// close refuses new requests and waits for those that were accepted.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for q.committing {
		q.idle.Wait()
	}
}

// do runs the request and fills in its result.
func (s *Store) do(r *request) error {
	if s.opts.readOnly {
		return apiError(errors.Join(errReadOnly, s.Failure()))
	}
	q := &s.queue
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		return apiError(ErrClosed)
	}
	q.pending = append(q.pending, r)
	if q.committing {
		r.wake = make(chan struct{}, 1)
		q.mu.Unlock()
		<-r.wake // takes two commits at most
		if r.done {
			return r.err
		}
		q.mu.Lock()
	}
	q.committing = true
	batch := q.takeBatch()
	q.mu.Unlock()

	s.commit(batch)
	for _, other := range batch {
		if other != r {
			other.done = true
			other.wake <- struct{}{}
		}
	}

	q.mu.Lock()
	if len(q.pending) > 0 {
		q.pending[0].wake <- struct{}{}
	} else {
		q.committing = false
		q.idle.Broadcast()
	}
	q.mu.Unlock()
	return r.err
}

// takeBatch removes the next batch from the queue: one request with run, or as many others as fit into maxBatchBytes, but at
// least one.
func (q *queue) takeBatch() []*request {
	bytes, n := 0, 0
	for _, r := range q.pending {
		if n > 0 && (r.run != nil || bytes > maxBatchBytes) {
			break
		}
		n++
		if r.run != nil {
			break
		}
		for i := range r.writes {
			bytes += len(r.writes[i].key) + len(r.writes[i].value)
		}
	}
	batch := make([]*request, n)
	copy(batch, q.pending)
	rest := copy(q.pending, q.pending[n:])
	clear(q.pending[rest:])
	q.pending = q.pending[:rest]
	return batch
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import "time"

// ShuttingDown reports whether ShutDown or ShutDownWithDrain was called.
func (q *queue[T]) ShuttingDown() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.phase != running
}

// ShutDown stops the queue at once: queued keys are dropped, later adds are
// ignored, and every Get returns. Workers can still call Done. ShutDown does
// not block and also ends a running ShutDownWithDrain. Further calls do
// nothing.
func (q *queue[T]) ShutDown() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.stopLocked()
}

// ShutDownWithDrain drops the delayed keys, ignores later adds, and waits until
// all ready keys are processed. It also returns when ShutDown is called or when
// there was no progress for two minutes.
func (q *queue[T]) ShutDownWithDrain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.phase == running {
		q.phase = draining
		q.dropDelayed()
		q.work.Broadcast()
	}
	stall := q.startStallTimer()
	for q.phase == draining && (q.nReady > 0 || q.inFlight.head != nil) {
		q.drained.Wait()
	}
	stall.Stop()
	q.stopLocked()
}

// startStallTimer starts the timer that ends a drain without progress. q.mu
// must be held.
func (q *queue[T]) startStallTimer() *time.Timer {
	seen := q.progress
	var t *time.Timer
	t = time.AfterFunc(drainStall, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.phase != draining {
			return
		}
		if q.progress == seen {
			q.stopLocked()
			return
		}
		seen = q.progress
		t.Reset(drainStall)
	})
	return t
}

// stopLocked drops all queued keys and wakes all waiting goroutines. q.mu must
// be held.
func (q *queue[T]) stopLocked() {
	if q.phase == stopped {
		return
	}
	q.phase = stopped
	q.dropDelayed()
	for _, e := range q.entries {
		if e.state == ready {
			e.level.depth.Dec()
		}
	}
	q.entries = map[T]*entry[T]{}
	for e := q.inFlight.head; e != nil; e = e.links[flightLink].next {
		e.state, e.level = notQueued, nil
		q.entries[e.key] = e
	}
	q.levels, q.byAge, q.nReady = nil, list[T]{link: ageLink}, 0
	q.updateRunningMetrics(q.now())
	q.work.Broadcast()
	q.drained.Broadcast()
}

func (q *queue[T]) dropDelayed() {
	if q.timer.timer != nil {
		q.timer.timer.Stop()
	}
	for _, e := range q.delayed {
		e.state = notQueued
		if !e.inFlight {
			delete(q.entries, e.key)
		}
	}
	q.delayed = nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"container/heap"
	"time"
)

// queueTimer is the queue's only timer. It fires when a delayed entry is due
// and, while keys are in flight, to update the metrics of running work. It is
// guarded by the queue's lock.
type queueTimer struct {
	timer  *time.Timer
	at     int64
	active bool
}

// runningMetricsInterval is how often the metrics of running work are updated.
const runningMetricsInterval = 500 * time.Millisecond

// never is later than any due time.
const never = int64(1<<63 - 1)

// promote makes all entries ready that are due. q.mu must be held.
func (q *queue[T]) promote(now int64) {
	for len(q.delayed) > 0 && q.delayed[0].due <= now {
		e := q.delayed[0]
		heap.Remove(&q.delayed, e.heapIndex)
		q.makeReady(e, e.due)
	}
}

// scheduleTimer sets the timer to the next due time. If the timer fires too
// early, onTimer only schedules it again, so it is reset only when it would
// fire too late. q.mu must be held.
func (q *queue[T]) scheduleTimer(now int64) {
	if q.phase != running {
		return
	}
	next := never
	if len(q.delayed) > 0 {
		next = q.delayed[0].due
	}
	if q.inFlight.head != nil && q.metrics.tracksRunning() {
		next = min(next, now+int64(runningMetricsInterval))
	}
	if next == never || q.timer.active && q.timer.at <= next {
		return
	}
	q.timer.active, q.timer.at = true, next
	wait := time.Duration(next - now)
	if q.timer.timer == nil {
		q.timer.timer = time.AfterFunc(wait, q.onTimer)
		return
	}
	q.timer.timer.Reset(wait)
}

func (q *queue[T]) onTimer() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.phase != running {
		return
	}
	q.timer.active = false
	now := q.now()
	q.promote(now)
	q.updateRunningMetrics(now)
	q.scheduleTimer(now)
}

// updateRunningMetrics reports how long the keys in flight have been processed:
// the sum and the longest. q.mu must be held.
func (q *queue[T]) updateRunningMetrics(now int64) {
	if !q.metrics.tracksRunning() {
		return
	}
	var total, longest float64
	for e := q.inFlight.head; e != nil; e = e.links[flightLink].next {
		d := seconds(now - e.startedAt)
		total += d
		longest = max(longest, d)
	}
	q.metrics.unfinished.Set(total)
	q.metrics.longest.Set(longest)
}

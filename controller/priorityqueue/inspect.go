// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"maps"
	"slices"
	"time"
)

// Keys returns the keys that are queued or in flight, in no particular order.
func (q *queue[T]) Keys() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Keys(q.entries))
}

// InspectKeys returns the number of ready keys by priority, that of delayed keys,
// and when each of the given keys becomes or became ready, if it is queued. Its
// time does not depend on the length of the queue.
func (q *queue[T]) InspectKeys(keys []T) (byPriority map[int]int, delayed int, due map[T]time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	byPriority, due = map[int]int{}, map[T]time.Time{}
	for _, l := range q.levels {
		if l.ready.size() > 0 {
			byPriority[l.priority] = l.ready.size()
		}
	}
	for _, key := range keys {
		switch e := q.entries[key]; {
		case e == nil:
		case e.state == waiting:
			due[key] = q.epoch.Add(time.Duration(e.due))
		case e.state == ready:
			due[key] = q.epoch.Add(time.Duration(e.readySince))
		}
	}
	return byPriority, len(q.delayed), due
}

// IsReady reports whether key is queued, and waits only for a worker.
func (q *queue[T]) IsReady(key T) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entries[key]
	return e != nil && e.state == ready
}

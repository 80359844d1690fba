// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// eventPriority says how the keys of an event get into a priority queue.
type eventPriority struct {
	withOpts bool // by AddWithOpts, which is all that a user's wrapper of the queue may override
	value    *int
}

var (
	noPriority      = eventPriority{}               // for deletions and generic events
	defaultPriority = eventPriority{withOpts: true} // for creations and updates
)

// lowIf returns the priority of a creation or an update.
func lowIf(unchanged bool) eventPriority {
	if unchanged {
		return eventPriority{withOpts: true, value: &lowPriority}
	}
	return defaultPriority
}

// needsOpts returns q as a priority queue, and false if a plain Add does the same.
func needsOpts[request comparable](q workqueue.TypedRateLimitingInterface[request], p eventPriority) (priorityqueue.PriorityQueue[request], bool) {
	if _, ours := q.(priorityqueue.Causal[request]); !p.withOpts || ours && p.value == nil {
		return nil, false
	}
	pq, ok := q.(priorityqueue.PriorityQueue[request])
	return pq, ok
}

// enqueue adds a key, with the priority if the queue has priorities.
func enqueue[request comparable](q workqueue.TypedRateLimitingInterface[request], p eventPriority, req request) {
	if pq, ok := needsOpts(q, p); ok {
		pq.AddWithOpts(priorityqueue.AddOpts{Priority: p.value}, req)
		return
	}
	q.Add(req)
}

// withPriority returns a queue that adds keys with the priority, unless the caller sets one.
func withPriority[request comparable](q workqueue.TypedRateLimitingInterface[request], p eventPriority) workqueue.TypedRateLimitingInterface[request] {
	if pq, ok := needsOpts(q, p); ok {
		return queueWithPriority[request]{pq, p.value}
	}
	return q
}

// queueWithPriority is a queue with a default priority.
type queueWithPriority[request comparable] struct {
	priorityqueue.PriorityQueue[request]
	priority *int
}

func (q queueWithPriority[request]) Add(item request) {
	q.AddWithOpts(priorityqueue.AddOpts{}, item)
}

func (q queueWithPriority[request]) AddAfter(item request, after time.Duration) {
	q.AddWithOpts(priorityqueue.AddOpts{After: after}, item)
}

func (q queueWithPriority[request]) AddRateLimited(item request) {
	q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true}, item)
}

func (q queueWithPriority[request]) AddWithOpts(o priorityqueue.AddOpts, items ...request) {
	if o.Priority == nil {
		o.Priority = q.priority
	}
	q.PriorityQueue.AddWithOpts(o, items...)
}

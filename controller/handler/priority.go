// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// An eventPriority is the priority with which a handler queues the requests for one event. It lets
// events for unchanged objects, such as resyncs, wait behind real changes. It has no effect on a
// queue that does not support priorities.
type eventPriority struct {
	// withOpts selects AddWithOpts instead of Add even if value is nil, because a user's queue wrapper
	// may override only that method.
	withOpts bool

	value *int // nil for the queue's default priority
}

var (
	noPriority      = eventPriority{}               // for deletions and generic events
	defaultPriority = eventPriority{withOpts: true} // for creations and updates
)

// lowIf returns the priority for a create or update event, which is low if the object is unchanged.
func lowIf(unchanged bool) eventPriority {
	if unchanged {
		return eventPriority{withOpts: true, value: &lowPriority}
	}
	return defaultPriority
}

// needsOpts reports whether keys with priority p must be added with AddWithOpts, and if so returns
// q as a PriorityQueue.
func needsOpts[request comparable](
	q workqueue.TypedRateLimitingInterface[request], p eventPriority,
) (priorityqueue.PriorityQueue[request], bool) {
	if !p.withOpts {
		return nil, false
	}

	// For the built-in queue, Add is equivalent to AddWithOpts without a priority.
	if _, isBuiltin := q.(priorityqueue.Causal[request]); isBuiltin && p.value == nil {
		return nil, false
	}

	pq, ok := q.(priorityqueue.PriorityQueue[request])
	return pq, ok
}

// enqueue adds req to q, with priority p if q supports priorities.
func enqueue[request comparable](q workqueue.TypedRateLimitingInterface[request], p eventPriority, req request) {
	if pq, ok := needsOpts(q, p); ok {
		pq.AddWithOpts(priorityqueue.AddOpts{Priority: p.value}, req)
		return
	}
	q.Add(req)
}

// withPriority wraps q so that keys are added with priority p by default. Code that adds keys to
// the result can still choose another priority with AddWithOpts.
func withPriority[request comparable](
	q workqueue.TypedRateLimitingInterface[request], p eventPriority,
) workqueue.TypedRateLimitingInterface[request] {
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

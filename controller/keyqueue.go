// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// keyQueue lets the workers use any queue in the same way. A controller may run with Wherry's own
// queue, another priority queue or a plain client-go queue, and each has different methods for
// taking and requeueing a key.
type keyQueue[request comparable] struct {
	take    func() (priorityqueue.Taken[request], bool) // blocks; returns true after shutdown
	done    func(priorityqueue.Taken[request])
	requeue func(priorityqueue.AddOpts, priorityqueue.Cause, request)
}

// newKeyQueue adapts q, using the richest interface that it implements. If q does not support
// priorities or causes (the record of why a key was queued), they are dropped.
func newKeyQueue[request comparable](q workqueue.TypedRateLimitingInterface[request]) keyQueue[request] {
	if causal, ok := q.(priorityqueue.Causal[request]); ok {
		return keyQueue[request]{take: causal.Take, done: causal.Finish, requeue: causal.AddWithCause}
	}

	k := keyQueue[request]{done: func(t priorityqueue.Taken[request]) { q.Done(t.Key) }}
	if pq, ok := q.(priorityqueue.PriorityQueue[request]); ok {
		k.take = func() (priorityqueue.Taken[request], bool) {
			key, priority, shutdown := pq.GetWithPriority()
			return priorityqueue.Taken[request]{Key: key, Priority: priority}, shutdown
		}
		k.requeue = func(o priorityqueue.AddOpts, _ priorityqueue.Cause, key request) { pq.AddWithOpts(o, key) }
	} else {
		k.take = func() (priorityqueue.Taken[request], bool) {
			key, shutdown := q.Get()
			return priorityqueue.Taken[request]{Key: key}, shutdown
		}
		k.requeue = func(o priorityqueue.AddOpts, _ priorityqueue.Cause, key request) {
			if o.RateLimited {
				q.AddRateLimited(key)
			}
			if o.After > 0 { // if both delays apply, the queue keeps the shorter one
				q.AddAfter(key, o.After)
			}
		}
	}
	return k
}

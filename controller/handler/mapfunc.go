// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"context"
	"slices"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// MapFunc returns the requests to reconcile for an object.
type MapFunc = TypedMapFunc[client.Object, reconcile.Request]

// TypedMapFunc returns the keys to reconcile for an object. It must not modify
// the object. The events of its source wait while it runs, so it should read
// only from the cache.
type TypedMapFunc[object any, request comparable] func(context.Context, object) []request

// EnqueueRequestsFromMapFunc adds the requests that fn returns for the event's
// object. For an update, fn is called with the old and the new object, so that
// objects which are no longer related are reconciled too. Duplicates are
// removed.
func EnqueueRequestsFromMapFunc(fn MapFunc) EventHandler {
	return TypedEnqueueRequestsFromMapFunc(fn)
}

// TypedEnqueueRequestsFromMapFunc is EnqueueRequestsFromMapFunc for other
// types.
func TypedEnqueueRequestsFromMapFunc[object any, request comparable](fn TypedMapFunc[object, request]) TypedEventHandler[object, request] {
	return &enqueueMapped[object, request]{fn: fn}
}

type enqueueMapped[object any, request comparable] struct {
	fn TypedMapFunc[object, request]
}

func (m *enqueueMapped[object, request]) Create(ctx context.Context, e event.TypedCreateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	enqueueAll(q, e.IsInInitialList, m.fn(ctx, e.Object))
}

func (m *enqueueMapped[object, request]) Update(ctx context.Context, e event.TypedUpdateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	// The later steps are deferred, so that a panic for one object does not lose the other's keys.
	var keys []request
	defer func() { enqueueAll(q, isResync(e), keys) }()
	defer func() { keys = append(keys, m.fn(ctx, e.ObjectNew)...) }()
	keys = slices.Clone(m.fn(ctx, e.ObjectOld)) // the function may reuse its slice
}

func (m *enqueueMapped[object, request]) Delete(ctx context.Context, e event.TypedDeleteEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	enqueueAll(q, false, m.fn(ctx, e.Object))
}

func (m *enqueueMapped[object, request]) Generic(ctx context.Context, e event.TypedGenericEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	enqueueAll(q, false, m.fn(ctx, e.Object))
}

// enqueueAll adds the keys in order, without duplicates.
func enqueueAll[request comparable](q workqueue.TypedRateLimitingInterface[request], low bool, reqs []request) {
	reqs = dedup(reqs)
	if len(reqs) == 0 {
		return
	}
	if pq, ok := q.(priorityqueue.PriorityQueue[request]); ok && low {
		pq.AddWithOpts(priorityqueue.AddOpts{Priority: &lowPriority}, reqs...)
		return
	}
	for _, req := range reqs {
		q.Add(req)
	}
}

// maxLinearDedup is the number of keys up to which a linear search is faster
// than a map.
const maxLinearDedup = 16

// dedup returns the keys without duplicates. It does not modify reqs.
func dedup[request comparable](reqs []request) []request {
	if len(reqs) < 2 {
		return reqs
	}
	kept := make([]request, 0, len(reqs))
	if len(reqs) <= maxLinearDedup {
		for _, req := range reqs {
			if !slices.Contains(kept, req) {
				kept = append(kept, req)
			}
		}
		return kept
	}
	seen := make(map[request]struct{}, len(reqs))
	for _, req := range reqs {
		if _, ok := seen[req]; !ok {
			seen[req] = struct{}{}
			kept = append(kept, req)
		}
	}
	return kept
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// forSources returns the queue to which the controller's sources add their keys. It depends on the
// type of q:
//
//   - client-go's queue is adapted to the PriorityQueue interface, which some handlers assume.
//   - The default queue is wrapped so that it records why each key was added (its "cause").
//   - Any other queue is returned unchanged, because a user's source may rely on its type.
func forSources[request comparable](q workqueue.TypedRateLimitingInterface[request]) workqueue.TypedRateLimitingInterface[request] {
	if isClientGoQueue(q) {
		return ignoringPriorities[request]{q}
	}

	// The default queue's type is unexported, so recognize it by its methods.
	defaultQueue, ok := q.(interface {
		priorityqueue.Causal[request]
		InspectKeys([]request) (map[int]int, int, map[request]time.Time)
	})
	if !ok {
		return q
	}

	// Set a default for keys that a source adds without a cause.
	traced := priorityqueue.Trace(defaultQueue, false)
	traced.SetCause("source", priorityqueue.Unknown, types.NamespacedName{})
	return traced
}

// isClientGoQueue reports whether q's type is declared in client-go's workqueue package. The queue
// type is unexported, so the package path is taken from MetricsProvider instead.
func isClientGoQueue[request comparable](q workqueue.TypedRateLimitingInterface[request]) bool {
	t := reflect.TypeOf(q)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[workqueue.MetricsProvider]().PkgPath()
}

// ignoringPriorities adapts a queue without priorities for handlers that assume a PriorityQueue.
type ignoringPriorities[request comparable] struct {
	workqueue.TypedRateLimitingInterface[request]
}

func (q ignoringPriorities[request]) AddWithOpts(o priorityqueue.AddOpts, keys ...request) {
	for _, key := range keys {
		switch {
		case o.RateLimited:
			q.AddRateLimited(key)
		case o.After > 0:
			q.AddAfter(key, o.After)
		default:
			q.Add(key) // AddAfter would count a retry, even without a delay
		}
	}
}

func (q ignoringPriorities[request]) GetWithPriority() (key request, priority int, shutdown bool) {
	key, shutdown = q.Get()
	return key, 0, shutdown
}

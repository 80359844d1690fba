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

// forSources returns the queue as sources get it. A user's type of queue is left as it is, because the user's source may
// expect it.
func forSources[request comparable](q workqueue.TypedRateLimitingInterface[request]) workqueue.TypedRateLimitingInterface[request] {
	if isClientGoQueue(q) {
		return ignoringPriorities[request]{q}
	}
	ours, ok := q.(interface {
		priorityqueue.Causal[request]
		InspectKeys([]request) (map[int]int, int, map[request]time.Time)
	})
	if !ok {
		return q
	}
	traced := priorityqueue.Trace(ours, false)
	traced.SetCause("source", priorityqueue.Unknown, types.NamespacedName{}) // for keys that are added without a cause
	return traced
}

func isClientGoQueue[request comparable](q workqueue.TypedRateLimitingInterface[request]) bool {
	t := reflect.TypeOf(q)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[workqueue.MetricsProvider]().PkgPath()
}

// ignoringPriorities lets handlers that assume a PriorityQueue work with a queue that has no priorities.
type ignoringPriorities[request comparable] struct {
	workqueue.TypedRateLimitingInterface[request]
}

func (q ignoringPriorities[request]) AddWithOpts(o priorityqueue.AddOpts, keys ...request) {
	for _, key := range keys {
		if o.RateLimited {
			q.AddRateLimited(key)
		} else {
			q.AddAfter(key, o.After) // at once without a delay
		}
	}
}

func (q ignoringPriorities[request]) GetWithPriority() (key request, priority int, shutdown bool) {
	key, shutdown = q.Get()
	return key, 0, shutdown
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

type (
	stringQueue         = workqueue.TypedRateLimitingInterface[string]
	stringPriorityQueue = priorityqueue.PriorityQueue[string]
)

// Whichever type of queue NewQueue returns, a source can call AddWithOpts on it, and delays,
// retries and requeues take the same time.
func TestEachOptionInEachTypeOfQueue(t *testing.T) {
	const (
		addDelay     = 2 * time.Second
		firstBackoff = 3 * time.Second
		requeueAfter = 4 * time.Second
		runTime      = 5 * time.Second
	)
	newLimiter := func() workqueue.TypedRateLimiter[string] {
		return workqueue.NewTypedItemExponentialFailureRateLimiter[string](firstBackoff, time.Hour)
	}
	newPriorityQueue := func() stringPriorityQueue {
		return priorityqueue.New("", func(o *priorityqueue.Opts[string]) { o.RateLimiter = newLimiter() })
	}
	type wrappedQueue struct{ stringPriorityQueue }
	queues := map[string]func() stringQueue{
		"priority queue":  func() stringQueue { return newPriorityQueue() },
		"wrapped queue":   func() stringQueue { return wrappedQueue{newPriorityQueue()} },
		"client-go queue": func() stringQueue { return workqueue.NewTypedRateLimitingQueue(newLimiter()) },
	}

	addKeys := source.TypedFunc[string](func(_ context.Context, queue stringQueue) error {
		q := queue.(stringPriorityQueue)
		q.AddWithOpts(priorityqueue.AddOpts{}, "succeeds", "fails")
		q.AddWithOpts(priorityqueue.AddOpts{After: addDelay}, "delayed-1", "delayed-2")
		q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true}, "limited-1", "limited-2")
		return nil
	})
	wantTimes := map[string][]time.Duration{
		"succeeds":  {0, requeueAfter},
		"fails":     {0, firstBackoff},
		"delayed-1": {addDelay},
		"delayed-2": {addDelay},
		"limited-1": {firstBackoff},
		"limited-2": {firstBackoff},
	}

	for name, newQueue := range queues {
		runInVirtualTime(t, name, func(t *testing.T) {
			start := time.Now()
			times := map[string][]time.Duration{}
			recordTime := func(_ context.Context, key string) (reconcile.Result, error) {
				times[key] = append(times[key], time.Since(start).Round(time.Second))
				if key == "fails" {
					return reconcile.Result{}, errors.New("failed")
				}
				return reconcile.Result{RequeueAfter: requeueAfter}, nil
			}
			c, err := controller.NewTypedUnmanaged("queues", controller.TypedOptions[string]{
				Reconciler:         reconcile.TypedFunc[string](recordTime),
				Logger:             funcr.New(func(_, _ string) {}, funcr.Options{}),
				SkipNameValidation: new(true),
				NewQueue: func(string, workqueue.TypedRateLimiter[string]) stringQueue {
					return newQueue()
				},
			})
			must(t, err)
			must(t, c.Watch(addKeys))

			ctx, cancel := context.WithTimeout(t.Context(), runTime)
			defer cancel()
			must(t, c.Start(ctx))

			expect.Equal(t, "times of the reconciles", times, wantTimes)
		})
	}
}

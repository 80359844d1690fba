// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A reconcile with a cancelled context can only fail, perhaps after a call that ignores the context.
func TestNoReconcileBeginsAfterTheStop(t *testing.T) {
	const workers, keys = 4, 30
	for _, usePriorityQueue := range []bool{true, false} {
		runInVirtualTime(t, fmt.Sprint("UsePriorityQueue=", usePriorityQueue), func(t *testing.T) {
			var begun atomic.Int32
			busyUntilTheStop := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				begun.Add(1)
				<-ctx.Done()
				return reconcile.Result{}, nil
			})
			name := uniqueName("stop")
			c := unmanaged(t, name, busyUntilTheStop, func(o *Options) {
				o.MaxConcurrentReconciles, o.UsePriorityQueue = workers, &usePriorityQueue
			})
			must(t, c.Watch(source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
				for i := range keys {
					queue.Add(request(fmt.Sprint(i)))
				}
				return nil
			})))
			end := begin(t, c)

			must(t, end())

			expect.Equal(t, "reconciles that have begun", begun.Load(), workers)
		})
	}
}

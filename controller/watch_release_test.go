// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// A controller remembers its sources so that it can restart them, but a source keeps its whole
// cache in memory. These tests check when that memory is released. op.stillInMemory lists the
// handlers and cached ConfigMaps that the garbage collector cannot free. All sleeps are in virtual
// time.

package controller_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// A replica that is not the leader may see clusters come and go for days. Its controller is not
// running, so calls of Watch look for stopped caches: about once per n/100 calls, with n watches.
func TestStandbyReleasesStoppedCaches(t *testing.T) {
	cases := map[string]struct{ otherWatches, callsUntilRelease int }{
		"one watch":    {otherWatches: 0, callsUntilRelease: 1},
		"100 watches":  {otherWatches: 99, callsUntilRelease: 1},
		"1001 watches": {otherWatches: 1000, callsUntilRelease: 11},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			c := newObservedController(op)
			cacheCtx, stopCache := context.WithCancel(t.Context())
			c.mustWatch(op.configMapSource(op.startCache(cacheCtx)))
			for range tc.otherWatches {
				c.mustWatch(idleSource())
			}
			time.Sleep(time.Minute) // until the cache has synced
			stopCache()
			time.Sleep(time.Minute) // until it has stopped

			for range tc.callsUntilRelease {
				c.mustWatch(idleSource())
			}

			expect.Equal(t, "still in memory", op.stillInMemory(), nil)
			expect.Equal(t, "outcome", c.outcome(), logsError)
		})
	}
}

// A watch that was added before Start is remembered for the next Start, but its stopped cache is
// not.
func TestRunningControllerReleasesAStoppedCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		cacheCtx, stopCache := context.WithCancel(t.Context())
		op.mustWatch(op.configMapSource(op.startCache(cacheCtx)))
		op.startManager()

		stopCache()

		expect.Equal(t, "still in memory", op.stillInMemory(), nil)
	})
}

// A long-lived source may start other sources later. They are released when their cache stops.
func TestWatchStartedByAnotherSourceIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		cacheCtx, stopCache := context.WithCancel(t.Context())
		op.mustWatch(source.Func(func(ctx context.Context, queue requestQueue) error {
			time.AfterFunc(time.Second, func() {
				inner := op.sourceOfType(viaWrappedInformer, op.startCache(cacheCtx))
				must(t, inner.Start(ctx, queue))
			})
			return nil
		}))
		op.startManager()
		expect.Equal(t, "reconciles", op.reconciles.Load(), 1)

		stopCache()

		expect.Equal(t, "still in memory", op.stillInMemory(), nil)
	})
}

// customClusterSource watches a new cluster until ctx ends, the way multicluster-runtime does.
func customClusterSource(ctx context.Context, op *operator) source.Source {
	src := op.configMapSource(op.startCache(ctx))
	return source.Func(func(_ context.Context, queue requestQueue) error { return src.Start(ctx, queue) })
}

// The controller cannot tell when a custom source ends. If its manager will never restart it, it
// keeps no reference to a custom source that is added after Start.
func TestOwnSourceIsReleasedUnderAnOrdinaryManager(t *testing.T) {
	syncTimes := map[string]time.Duration{
		"added while the controller runs":  0,
		"added while the controller syncs": 90 * time.Second, // startManager waits only a minute
	}
	for name, syncTime := range syncTimes {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			c := newObservedController(op)
			c.mustWatch(op.configMapSource(slowCache{Cache: op.mgr.GetCache(), delay: syncTime}))
			op.mustAdd(c)
			op.startManager()
			clusterCtx, stopCluster := context.WithCancel(t.Context())
			c.mustWatch(customClusterSource(clusterCtx, op))
			heldPerWatch := []string{"a handler", "a cached object"}
			expect.Equal(t, "values in memory with two watches", len(op.stillInMemory()), 2*len(heldPerWatch))

			stopCluster()

			expect.Equal(t, "in memory with one watch", op.stillInMemory(), heldPerWatch)
		})
	}
}

// A custom source must not be released before Start has succeeded, because the user may retry.
func TestOwnSourceReturnsWhenAFailedStartIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		c := newObservedController(op)
		c.mustWatch(op.configMapSource(op.mgr.GetCache()))
		op.server.Refuse("configmaps", apierrors.NewServiceUnavailable("down"))
		op.mustAdd(manager.RunnableFunc(func(ctx context.Context) error {
			must(t, c.Start(ctx))               // times out, but an observedController only records that error
			op.server.Refuse("configmaps", nil) // the server recovers
			return c.Start(ctx)
		}))
		op.startManager()

		// The first Start is still waiting for the cache.
		var sourceStarts atomic.Int32
		c.mustWatch(source.Func(func(context.Context, requestQueue) error {
			sourceStarts.Add(1)
			return nil
		}))
		time.Sleep(time.Hour)

		expect.Equal(t, "starts of the source", sourceStarts.Load(), 2)
	})
}

// detachedController returns from Start at once, and runs in the background until ctx ends.
type detachedController struct {
	controller.Controller
	op  *operator
	ctx context.Context
}

func (d detachedController) Start(context.Context) error {
	d.op.startInBackground(d.ctx, d.Controller)
	return nil
}

// The manager forgets runnables that have returned. It must keep one whose controller is still
// running, because StallCheck needs it, and release it once the controller has stopped.
func TestControllerOutlastsItsRunnable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		ctx, stopController := context.WithCancel(t.Context())
		defer stopController()
		hang := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			<-ctx.Done()
			return reconcile.Result{}, nil
		})
		options := controller.Options{Reconciler: hang, Logger: op.mgr.GetLogger()}
		c, err := controller.NewUnmanaged("detached", options)
		must(t, err)
		must(t, c.Watch(op.configMapSource(op.startCache(ctx))))
		op.mustAdd(detachedController{Controller: c, op: op, ctx: ctx})
		op.startManager()
		// The manager cleans up whenever a runnable returns.
		triggerCleanup := manager.RunnableFunc(func(context.Context) error { return nil })

		op.mustAdd(triggerCleanup)
		time.Sleep(time.Hour)

		stallCheck := manager.StallCheck(op.mgr, time.Minute)
		if err := stallCheck(&http.Request{}); err == nil {
			t.Error("StallCheck passed, want an error for the reconcile that hangs")
		}

		stopController()
		time.Sleep(time.Minute)
		op.mustAdd(triggerCleanup)

		expect.Equal(t, "in memory after the controller has stopped", op.stillInMemory(), nil)
	})
}

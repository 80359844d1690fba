// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/writes"
)

// sleepAsNamed is a reconciler that takes five seconds for a request named "5s", and so on. It
// fails at once if the name is not a duration.
func sleepAsNamed(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
	duration, err := time.ParseDuration(req.Name)
	time.Sleep(duration)
	return reconcile.Result{}, err
}

// Stalled reports a reconcile only while it is running and has exceeded the limit.
func TestStalledNamesAReconcileBeyondTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 * time.Second
		manyIdleWorkers := func(o *Options) { o.MaxConcurrentReconciles = 30 }
		c := startController(t, "stalls", sleepAsNamed, manyIdleWorkers)
		c.queue.Add(request("1s"))
		c.queue.Add(request("5s"))

		time.Sleep(2 * time.Second)
		expect.ErrorIs(t, "exactly at the limit", c.Stalled(limit), nil)

		time.Sleep(2 * time.Second)
		want := `controller "stalls" has been reconciling a/5s for more than 2s`
		expect.Equal(t, "beyond the limit", fmt.Sprint(c.Stalled(limit)), want)

		time.Sleep(2 * time.Second)
		expect.ErrorIs(t, "after the reconcile has returned", c.Stalled(limit), nil)
	})
}

// Seven reconciles start together. Four seconds later, the metrics account for each of them.
func TestMetricsOfWorkers(t *testing.T) {
	names := []string{"1s", "2s", "3s", "5s", "fails-1", "fails-2", "fails-3"}
	wantMetrics := map[string]float64{
		"workqueue_adds_total":                         7,
		"controller_runtime_max_concurrent_reconciles": 7,
		"controller_runtime_active_workers":            1, // "5s"
		"controller_runtime_reconcile_total":           6, // all others
		"controller_runtime_reconcile_time_seconds":    1 + 2 + 3,
		"controller_runtime_reconcile_errors_total":    3,
		"controller_runtime_reconcile_timeouts_total":  2, // "2s" and "3s"
		"controller_runtime_reconcile_panics_total":    0,
	}
	neverRetry := RetryPolicy{Never: true, Matches: func(error) bool { return true }}

	for _, usePriorityQueue := range []bool{true, false} {
		runInVirtualTime(t, fmt.Sprintf("priority queue=%t", usePriorityQueue), func(t *testing.T) {
			c := startController(t, uniqueName("workers"), sleepAsNamed, func(o *Options) {
				o.MaxConcurrentReconciles = len(names)
				o.UsePriorityQueue = &usePriorityQueue
				o.ReconciliationTimeout = 1500 * time.Millisecond
				o.RetryPolicies = []RetryPolicy{neverRetry}
			})

			for _, name := range names {
				c.queue.Add(request(name))
			}
			time.Sleep(4 * time.Second)

			for metric, want := range wantMetrics {
				expect.Equal(t, metric, valueOf(t, metric, c.name), want)
			}
		})
	}
}

// Exceeding a deadline of the caller's context does not count as exceeding ReconciliationTimeout.
func TestOnlyTheControllersTimeoutIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unmanaged(t, uniqueName("deadline"), reconcile.Func(sleepAsNamed), func(o *Options) {
			o.ReconciliationTimeout = time.Hour
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		_, err := c.Reconcile(ctx, request("2s"))

		expect.ErrorIs(t, "Reconcile", err, nil)
		expect.Equal(t, "timeouts", testutil.ToFloat64(c.metrics.timeouts), 0)
	})
}

// The reconciler's context is cancelled on return only if there is a ReconciliationTimeout. Either
// way, its result and error reach the caller.
func TestContextWithATimeoutEndsWithItsReconcile(t *testing.T) {
	cases := map[string]struct {
		timeout    time.Duration
		wantCtxErr error
	}{
		"timeout disabled": {timeout: -1, wantCtxErr: nil},
		"timeout enabled":  {timeout: time.Hour, wantCtxErr: context.Canceled},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var reconcileCtx context.Context
			wantResult := reconcile.Result{RequeueAfter: time.Minute}
			reconciler := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				reconcileCtx = ctx
				return wantResult, errTeapot
			})
			c := unmanaged(t, "direct", reconciler, func(o *Options) { o.ReconciliationTimeout = tc.timeout })

			result, err := c.Reconcile(t.Context(), request("p"))

			expect.Equal(t, "result", result, wantResult)
			expect.ErrorIs(t, "Reconcile", err, errTeapot)
			expect.ErrorIs(t, "the context afterwards", reconcileCtx.Err(), tc.wantCtxErr)
		})
	}
}

// Without RecoverPanic, a panic is logged and then escapes from the worker.
func TestWorkerCrashesWithoutRecoverPanic(t *testing.T) {
	var once sync.Once
	panicOnce := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		once.Do(func() { panic("boom") })
		return reconcile.Result{}, nil
	})
	var logs logLines
	c := unmanaged(t, uniqueName("crashes"), panicOnce, func(o *Options) {
		o.RecoverPanic = new(false)
		o.Logger = logs.logger(0)
	})
	run := c.beginRun(t.Context())
	defer c.endRun(run)
	run.queue.Add(request("p"))

	// Run the worker in this goroutine, where the test can catch its panic.
	var recovered any
	func() {
		defer func() { recovered = recover() }()
		c.worker(t.Context(), run)
	}()

	expect.Equal(t, "panic of the worker", recovered, "boom")
	expectLoggedOnce(t, &logs, `"panic"="boom"`)
}

// To attribute writes made with context.TODO(), writes.Context finds the reconcile that is bound to
// the calling goroutine. A reconcile is bound only while it runs, and only if the history records
// it.
func TestWritesFindOnlyARecordedReconcile(t *testing.T) {
	var boundDuring context.Context
	reconciler := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		boundDuring = writes.Context()
		return reconcile.Result{}, nil
	})
	c := unmanaged(t, uniqueName("writes"), reconciler)
	run := c.beginRun(t.Context())
	defer c.endRun(run)

	for _, recorded := range []bool{false, true} {
		if recorded {
			c.history.RecordAll()
		}
		reconcileCtx := c.newReconcileContext(run.ctx, priorityqueue.Taken[reconcile.Request]{})

		c.reconcileKey(run, reconcileCtx, writes.Current())

		name := fmt.Sprintf("recorded=%t", recorded)
		expect.Equal(t, name+": bound during the reconcile", boundDuring == reconcileCtx, recorded)
		expect.Equal(t, name+": bound after it", writes.Context() == reconcileCtx, false)
	}
}

// Sources get a custom priority queue unwrapped, and a requeued key keeps its priority in it.
func TestUsersQueueKeepsItsTypeAndPriorities(t *testing.T) {
	type customQueue struct {
		priorityqueue.PriorityQueue[reconcile.Request]
	}
	synctest.Test(t, func(t *testing.T) {
		// "high" runs at once. A second later, its requeue competes with "low".
		q := &customQueue{priorityqueue.New[reconcile.Request]("")}
		q.AddWithOpts(priorityqueue.AddOpts{After: time.Second, Priority: new(1)}, request("low"))
		q.AddWithOpts(priorityqueue.AddOpts{Priority: new(2)}, request("high"))
		var order []string
		reconciler := func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
			order = append(order, req.Name)
			return reconcile.Result{RequeueAfter: time.Second}, nil
		}

		c := startController(t, uniqueName("wrapped"), reconciler, func(o *Options) {
			o.NewQueue = func(string, workqueue.TypedRateLimiter[reconcile.Request]) queue { return q }
		})
		time.Sleep(1500 * time.Millisecond)
		c.stop()

		expect.Equal(t, "order of the reconciles", order, []string{"high", "high", "low"})
		if c.queue != q {
			t.Errorf("the source got a %T, want the custom queue itself", c.queue)
		}
	})
}

// forSources adapts client-go's queue to the PriorityQueue interface, and ignores priorities.
func TestClientGoQueueGetsWithPriorityZero(t *testing.T) {
	clientGoQueue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedItemBasedRateLimiter[int]())
	q := forSources(clientGoQueue).(priorityqueue.PriorityQueue[int])
	type item struct {
		key, priority int
		shutdown      bool
	}
	get := func() (got item) {
		got.key, got.priority, got.shutdown = q.GetWithPriority()
		return got
	}

	q.AddWithOpts(priorityqueue.AddOpts{Priority: new(3)}, 7)
	q.ShutDown()

	expect.Equal(t, "first GetWithPriority", get(), item{key: 7, priority: 0})
	expect.Equal(t, "second GetWithPriority", get(), item{shutdown: true})
}

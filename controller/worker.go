// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/writes"
)

// keyQueue has the queue methods that a worker needs. It hides the differences
// between the types of queues.
type keyQueue[request comparable] struct {
	take    func() (priorityqueue.Taken[request], bool)
	done    func(priorityqueue.Taken[request])
	requeue func(priorityqueue.AddOpts, priorityqueue.Cause, request)
}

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
			if o.After > 0 { // the queue keeps the earlier of two times
				q.AddAfter(key, o.After)
			}
		}
	}
	return k
}

// worker reconciles keys until the queue is shut down.
func (c *controller[request]) worker(ctx context.Context, r *run[request]) {
	self := writes.Current()
	var current atomic.Pointer[reconcileContext[request]]
	c.workers.Store(&current, true)
	defer c.workers.Delete(&current)
	taken, shutdown := r.keys.take()
	var rc *reconcileContext[request]
	defer func() {
		if shutdown {
			return
		}
		if p := recover(); p != nil { // RecoverPanic is false: let the process crash
			panic(p)
		}
		c.finish(r, rc, attempt{ctx: ctx, err: errGoexit})
		r.keys.done(taken)
		r.workers.Go(func() { c.worker(ctx, r) })
	}()
	for !shutdown {
		if c.owns(ctx, r, taken) {
			rc = c.newReconcileContext(ctx, taken)
			current.Store(rc)
			c.reconcileKey(r, rc, self)
			current.Store(nil)
		}
		r.keys.done(taken)
		taken, shutdown = r.keys.take()
	}
}

// errGoexit is the error of a reconcile that ended its goroutine. The worker is
// replaced: otherwise a controller with one worker would silently stop
// reconciling.
var errGoexit = errors.New("the reconciler called runtime.Goexit (as Fatal and FailNow of a test do); return an error instead")

// reconcileKey reconciles one key and decides what happens to it next.
func (c *controller[request]) reconcileKey(r *run[request], rc *reconcileContext[request], worker writes.Goroutine) {
	c.metrics.active.Inc()
	defer c.metrics.active.Dec()

	if rc.run = c.history.Begin(rc.taken, rc.start); rc.run != nil {
		worker.Bind(rc)
		defer worker.Unbind()
	}
	result, err, panicked := c.reconcile(rc, rc.taken.Key)
	c.metrics.duration.Observe(time.Since(rc.start).Seconds())
	c.finish(r, rc, attempt{ctx: rc.Context, result: result, err: err, panicked: panicked})
}

// finish applies the matching outcome to the key.
func (c *controller[request]) finish(r *run[request], rc *reconcileContext[request], a attempt) {
	key := rc.taken.Key
	if a.err != nil {
		a.conflicts, a.left = r.queue.NumRequeues(key), hasLeft(key, a.err)
		a.retryLimit = rc.note.RetryLimit()
	}
	if a.err == nil && a.result.RequeueAfter < 0 {
		reportNegativeRequeue(r.faults, key, a)
	}
	if a.result.Priority == nil {
		a.result.Priority = &rc.taken.Priority
	}
	logger := c.log()
	if a.err != nil || logger.V(5).Enabled() {
		logger = rc.log()
	}
	o := c.outcomes.find(a)
	if rc.run != nil {
		c.history.End(rc.run, o.name, a.result.RequeueAfter, a.err)
	}
	if state, known := stateAfter(o, a); known {
		r.unfinished.Put(key, rc.note.Refine(state))
	}
	if a.left {
		c.history.Forget(key)
	}
	o.apply(a, c.metrics, logger,
		func() { r.queue.Forget(key) },
		func(opts priorityqueue.AddOpts, why priorityqueue.Event) {
			r.keys.requeue(opts, priorityqueue.Cause{Source: "reconciler", Event: why}, key)
		})
}

// Reconcile implements TypedController. It calls the reconciler directly,
// without the queue, but with the controller's timeout and panic recovery.
func (c *controller[request]) Reconcile(ctx context.Context, req request) (reconcile.Result, error) {
	result, err, _ := c.reconcile(ctx, req)
	return result, err
}

func (c *controller[request]) reconcile(ctx context.Context, req request) (result reconcile.Result, err error, panicked bool) {
	var ended func(reconcile.Result, error)
	defer func() {
		if ended != nil {
			ended(result, err)
		}
	}()
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		allMetrics().panics.WithLabelValues(c.name).Inc() // not c.metrics, which a Start may replace meanwhile
		if !*c.options.RecoverPanic {
			log.FromContext(ctx).Info("Observed a panic in reconciler", "panic", fmt.Sprint(r))
			panic(r)
		}
		err, panicked = fmt.Errorf("panic: %v [recovered]", r), true
		log.FromContext(ctx).Error(err, "Observed a panic in reconciler", "stack", string(debug.Stack()))
		for _, report := range utilruntime.PanicHandlers {
			report(log.IntoContext(ctx, logr.Discard()), r) // the default one would log the panic again
		}
	}()
	if v := c.log().V(5); v.Enabled() {
		log.FromContext(ctx).V(5).Info("Reconciling")
	}
	if c.options.Trace != nil {
		ctx, ended = c.options.Trace(ctx, req)
	}
	if c.options.ReconciliationTimeout <= 0 {
		result, err = c.reconciler.Reconcile(ctx, req)
		return result, err, false
	}
	ctx, cancel := context.WithTimeoutCause(ctx, c.options.ReconciliationTimeout, errReconcileTimeout)
	defer cancel()
	result, err = c.reconciler.Reconcile(ctx, req)
	if errors.Is(context.Cause(ctx), errReconcileTimeout) {
		allMetrics().timeouts.WithLabelValues(c.name).Inc()
	}
	return result, err, false
}

// errReconcileTimeout is the cancellation cause when ReconciliationTimeout is
// exceeded.
var errReconcileTimeout = errors.New("the reconcile exceeded the controller's ReconciliationTimeout")

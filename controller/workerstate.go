// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/wherry-dev/wherry/internal/writes"
)

// workerState is what others need to know of a worker.
type workerState[request comparable] struct {
	current   atomic.Pointer[reconcileContext[request]] // for StallCheck; nil between two reconciles
	goroutine writes.Goroutine                          // for the debug page
}

// addWorker makes the calling goroutine known as a worker.
func (c *controller[request]) addWorker() *workerState[request] {
	w := &workerState[request]{goroutine: writes.Current()}
	c.workers.Store(w, true)
	return w
}

func (c *controller[request]) removeWorker(w *workerState[request]) { c.workers.Delete(w) }

// noteReconcile tells StallCheck which reconcile the worker runs, until noteIdle.
func (w *workerState[request]) noteReconcile(rc *reconcileContext[request]) { w.current.Store(rc) }

func (w *workerState[request]) noteIdle() { w.current.Store(nil) }

// bindForDebugPage begins the record of a reconcile, and reports whether there is one. It then binds
// the reconcile to the worker's goroutine, so that the record also gets writes with context.TODO().
// The caller must unbind it.
func (c *controller[request]) bindForDebugPage(rc *reconcileContext[request], worker writes.Goroutine) bool {
	rc.run = c.history.Begin(rc.taken, rc.start)
	if rc.run == nil {
		return false
	}
	worker.Bind(rc)
	return true
}

// errGoexit is the error of a reconcile that ended its goroutine.
var errGoexit = errors.New("the reconciler called runtime.Goexit (as Fatal and FailNow of a test do); return an error instead")

// replaceAfterGoexit fails a reconcile that has ended its worker, and starts a new worker. Otherwise
// a controller with one worker would silently stop reconciling. The worker must defer the call.
func (c *controller[request]) replaceAfterGoexit(ctx context.Context, r *run[request], w *workerState[request]) {
	rc := w.current.Load()
	if rc == nil {
		return
	}
	if p := recover(); p != nil { // RecoverPanic is false: let the process crash
		panic(p)
	}

	c.finish(r, rc, attempt{ctx: ctx, err: errGoexit})
	r.keys.done(rc.taken)
	r.workers.Go(func() { c.worker(ctx, r) })
}

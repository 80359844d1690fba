// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/wherry-dev/wherry/internal/writes"
)

// workerState exposes a worker's state to StallCheck and the debug page.
type workerState[request comparable] struct {
	current   atomic.Pointer[reconcileContext[request]] // for StallCheck; nil between reconciles
	goroutine writes.Goroutine                          // for the debug page
}

// addWorker registers the calling goroutine as a worker.
func (c *controller[request]) addWorker() *workerState[request] {
	w := &workerState[request]{goroutine: writes.Current()}
	c.workers.Store(w, true)
	return w
}

func (c *controller[request]) removeWorker(w *workerState[request]) { c.workers.Delete(w) }

// noteReconcile records that the worker is running rc, until noteIdle is called.
func (w *workerState[request]) noteReconcile(rc *reconcileContext[request]) { w.current.Store(rc) }

func (w *workerState[request]) noteIdle() { w.current.Store(nil) }

// bindForDebugPage starts recording rc in the history, and returns false if the history does not
// record this reconcile. Otherwise it binds rc to the worker's goroutine, so that even writes made
// with context.TODO() are attributed to rc. The caller must then call worker.Unbind.
func (c *controller[request]) bindForDebugPage(rc *reconcileContext[request], worker writes.Goroutine) bool {
	rc.run = c.history.Begin(rc.taken, rc.start)
	if rc.run == nil {
		return false
	}
	c.history.NoteGoroutine(rc.run, worker)
	worker.Bind(rc)
	return true
}

// errGoexit is reported as the result of a reconcile that called runtime.Goexit.
var errGoexit = errors.New("the reconciler called runtime.Goexit (as Fatal and FailNow of a test do); return an error instead")

// replaceAfterGoexit handles a reconciler that called runtime.Goexit: it marks the reconcile as
// failed and starts a new worker. Otherwise a controller with one worker would silently stop
// reconciling. The worker must defer this call.
func (c *controller[request]) replaceAfterGoexit(ctx context.Context, r *run[request], w *workerState[request]) {
	rc := w.current.Load()
	if rc == nil {
		return // the worker did not end in the middle of a reconcile
	}
	if p := recover(); p != nil { // RecoverPanic is false: let the process crash
		panic(p)
	}

	c.finish(r, rc, attempt{ctx: ctx, err: errGoexit})
	r.keys.done(rc.taken)
	r.workers.Go(func() { c.worker(ctx, r) })
}

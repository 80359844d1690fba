// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// newTestContext creates the context of a reconcile without a queue.
func newTestContext(t *testing.T, o Options) *reconcileContext[reconcile.Request] {
	t.Helper()
	o.Reconciler = reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
	if err := o.complete("logs"); err != nil {
		t.Fatal(err)
	}
	return &reconcileContext[reconcile.Request]{Context: t.Context(), options: &o, baseLogger: o.controllerLogger(), taken: priorityqueue.Taken[reconcile.Request]{Key: request("p")}}
}

// TestLogger checks that the log lines of a reconcile have the controller, the
// object and the ID.
func TestLogger(t *testing.T) {
	var l logLines
	rc := newTestContext(t, Options{Logger: l.logger(1)})
	logger := log.FromContext(rc).WithValues("number", 7)
	logger.V(1).Info("hello")
	logger.V(2).Info("not enabled")
	logger.Error(errors.New("boom"), "bye")
	for _, want := range []string{`"controller"="logs"`, `"namespace"="a"`, `"name"="p"`, `"reconcileID"="` + string(ReconcileIDFromContext(rc)), `"number"=7`} {
		if len(l.with(want)) != 2 {
			t.Errorf("not 2 lines have %s: %q", want, l.with(""))
		}
	}
}

// TestLogConstructor checks that LogConstructor is called once, when the logger
// is first used.
func TestLogConstructor(t *testing.T) {
	var l logLines
	var calls []string
	rc := newTestContext(t, Options{LogConstructor: func(req *reconcile.Request) logr.Logger {
		if req == nil {
			return l.logger(0)
		}
		calls = append(calls, req.Name)
		return l.logger(3).WithValues("mine", req.Name)
	}})
	if len(calls) != 0 {
		t.Error("it was called before anybody asked for the logger")
	}
	logger := log.FromContext(rc)
	if !logger.V(3).Enabled() || logger.V(4).Enabled() {
		t.Error("its verbosity does not count")
	}
	logger.V(3).Info("hello")
	logger.Info("hello")
	if len(calls) != 1 || calls[0] != "p" || len(l.with(`"mine"="p"`)) != 2 || len(l.with("reconcileID")) != 2 {
		t.Errorf("it was called for %q, and the lines are %q", calls, l.with(""))
	}
}

// TestVerbosityOffset checks that the verbosity of the base logger is kept.
func TestVerbosityOffset(t *testing.T) {
	var l logLines
	rc := newTestContext(t, Options{Logger: l.logger(1).V(1)})
	log.FromContext(rc).Info("hello")
	log.FromContext(rc).V(1).Info("too much")
	if n := len(l.with("")); n != 1 {
		t.Errorf("%d lines, want 1", n)
	}
}

// TestNoSink checks that a logger without a sink works.
func TestNoSink(t *testing.T) {
	rc := newTestContext(t, Options{LogConstructor: func(*reconcile.Request) logr.Logger { return logr.Logger{} }})
	logger := log.FromContext(rc)
	logger.Info("hello")
	logger.WithValues("a", 1).WithName("n").Error(errors.New("boom"), "bye")
	if logger.Enabled() {
		t.Error("it is enabled")
	}
}

// TestReconcileID checks that each reconcile has its own ID, also in derived
// contexts.
func TestReconcileID(t *testing.T) {
	one, two := newTestContext(t, Options{}), newTestContext(t, Options{})
	derived, cancel := context.WithCancel(one)
	defer cancel()
	id := ReconcileIDFromContext(derived)
	if id == "" || id != ReconcileIDFromContext(one) || id == ReconcileIDFromContext(two) || ReconcileIDFromContext(t.Context()) != "" {
		t.Errorf("the IDs are %q, %q and %q", id, ReconcileIDFromContext(one), ReconcileIDFromContext(two))
	}
}

// TestContextCancellation checks that the context ends with its parent, and
// derived contexts with it.
func TestContextCancellation(t *testing.T) {
	rc := newTestContext(t, Options{})
	parent, cancel := context.WithCancelCause(t.Context())
	rc.Context = parent
	derived, stop := context.WithTimeout(rc, time.Hour)
	defer stop()
	boom := errors.New("boom")
	cancel(boom)
	<-derived.Done()
	if context.Cause(rc) != boom || context.Cause(derived) != boom {
		t.Errorf("the causes are %v and %v", context.Cause(rc), context.Cause(derived))
	}
}

// TestCauses checks that a reconcile can find out why it was called.
func TestCauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, informer := pods(t)
		informer.Synced()
		var seen [][]priorityqueue.Cause
		c := unmanaged(t, "causes", reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			causes, _ := CausesFromContext(ctx)
			seen = append(seen, causes)
			if len(seen) == 1 {
				return reconcile.Result{}, errors.New("boom")
			}
			return reconcile.Result{}, nil
		}))
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		informer.Add(pod("p"))
		time.Sleep(time.Second)
		synctest.Wait()
		if err := end(); err != nil {
			t.Error(err)
		}
		if len(seen) != 2 || seen[0][0].Event != priorityqueue.Created || seen[0][0].Source != "kind source: *v1.Pod" ||
			seen[1][0].Event != priorityqueue.Retried || seen[1][0].Source != "reconciler" {
			t.Errorf("the causes are %v", seen)
		}
		if causes, missed := CausesFromContext(t.Context()); causes != nil || missed != 0 {
			t.Errorf("outside there are causes: %v", causes)
		}
	})
}

// TestTrace checks that Trace sees the causes and the result of a reconcile, also
// after a panic, and changes its context.
func TestTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type key struct{}
		var seen []string
		b := startController(t, uniqueName("trace"), func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			seen = append(seen, fmt.Sprint("reconcile ", ctx.Value(key{})))
			if len(seen) == 2 {
				panic("boom")
			}
			return reconcile.Result{RequeueAfter: time.Hour}, nil
		}, func(o *Options) {
			o.Trace = func(ctx context.Context, req reconcile.Request) (context.Context, func(reconcile.Result, error)) {
				causes, _ := CausesFromContext(ctx)
				seen = append(seen, fmt.Sprint("begin ", req.Name, len(causes)))
				return context.WithValue(ctx, key{}, "traced"), func(r reconcile.Result, err error) {
					seen = append(seen, fmt.Sprint("end ", r.RequeueAfter, " ", err))
				}
			}
		})
		b.queue.Add(request("p"))
		time.Sleep(time.Second)
		b.stop()
		want := []string{"begin p1", "reconcile traced", "end 0s panic: boom [recovered]", "begin p1", "reconcile traced", "end 1h0m0s <nil>"}
		if !slices.Equal(seen, want) {
			t.Errorf("it saw %q, want %q", seen, want)
		}
	})
}

// TestDebugLines checks the log lines at high verbosity.
func TestDebugLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l logLines
		src, informer := pods(t)
		informer.Synced()
		c := unmanaged(t, "debug", reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			return reconcile.Result{}, nil
		}), func(o *Options) { o.Logger = l.logger(5) })
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		informer.Add(pod("p"))
		synctest.Wait()
		if err := end(); err != nil {
			t.Error(err)
		}
		for _, want := range []string{
			`"msg"="Starting EventSource" "controller"="debug" "source"="kind source: *v1.Pod"`,
			`"msg"="Starting Controller"`,
			`"msg"="Starting workers" "controller"="debug" "worker count"=1`,
			`"msg"="Reconciling"`,
			`"msg"="Reconcile successful"`,
		} {
			if len(l.with(want)) != 1 {
				t.Errorf("no line has %s: %q", want, l.with(""))
			}
		}
	})
}

// TestReconcileAllocations checks that a reconcile which logs nothing allocates
// only its context and its entry in the queue.
func TestReconcileAllocations(t *testing.T) {
	c := unmanaged(t, "allocations", reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		return reconcile.Result{}, nil
	}), func(o *Options) { o.Logger = zap.New(zap.WriteTo(io.Discard)) })
	r := c.beginRun(t.Context())
	defer c.endRun(r)
	keys := make([]reconcile.Request, 1001) // a key that runs often is recorded
	for i := range keys {
		keys[i] = request(fmt.Sprint(i))
	}
	if n := testing.AllocsPerRun(1000, func() {
		r.queue.Add(keys[0])
		keys = keys[1:]
		taken, _ := r.keys.take()
		c.reconcileKey(r, c.newReconcileContext(r.ctx, taken), "")
		r.keys.done(taken)
	}); n > 2 {
		t.Errorf("%v allocations for a reconcile, want 2", n)
	}
}

// TestNoStackTraceForRetries checks that a failed reconcile is logged without a
// stack trace of this library, and a panic with its own.
func TestNoStackTraceForRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		reconciles := 0
		b := startController(t, uniqueName("stack"), func(context.Context, reconcile.Request) (reconcile.Result, error) {
			switch reconciles++; reconciles {
			case 1:
				return reconcile.Result{}, errors.New("boom")
			case 2:
				panic("boom")
			}
			return reconcile.Result{}, nil
		}, func(o *Options) { o.Logger = zap.New(zap.WriteTo(&out)) })
		b.queue.Add(request("p"))
		time.Sleep(time.Second)
		b.stop()
		if log := out.String(); !strings.Contains(log, "Reconciler error") || strings.Contains(log, "stacktrace") || !strings.Contains(log, "TestNoStackTraceForRetries") {
			t.Errorf("want the error without a stack trace and the panic with one, got %s", log)
		}
	})
}

// TestPanicHandlers checks that crash reporters hear of a recovered panic.
func TestPanicHandlers(t *testing.T) {
	before, heard := utilruntime.PanicHandlers, ""
	defer func() { utilruntime.PanicHandlers = before }()
	utilruntime.PanicHandlers = append(slices.Clone(before), func(_ context.Context, r any) { heard += fmt.Sprint(r) })
	c, err := NewUnmanaged(uniqueName("panics"), Options{Reconciler: reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { panic("boom") })})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Reconcile(t.Context(), request("p")); err == nil || heard != "boom" {
		t.Errorf("the error is %v, the handler heard %q", err, heard)
	}
}

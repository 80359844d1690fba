// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

type brokenLimiter struct{}

func (brokenLimiter) When(reconcile.Request) time.Duration { panic("no delay") }
func (brokenLimiter) Forget(reconcile.Request)             {}
func (brokenLimiter) NumRequeues(reconcile.Request) int    { return 0 }

// serialWriter lets several goroutines log to a Process. A real operator's output arrives through
// one pipe, so a Process expects one write at a time.
type serialWriter struct {
	mu  sync.Mutex
	out io.Writer
}

func (w *serialWriter) Write(output []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(output)
}

// panicInLimiter runs a real controller until it has asked a brokenLimiter when to retry.
func panicInLimiter(t *testing.T, logger logr.Logger) {
	fail := func(context.Context, reconcile.Request) (reconcile.Result, error) {
		return reconcile.Result{}, errors.New("failed")
	}
	enqueue := func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		queue.Add(reconcile.Request{})
		return nil
	}

	synctest.Test(t, func(t *testing.T) {
		c, err := controller.NewUnmanaged("limited", controller.Options{
			Reconciler:         reconcile.Func(fail),
			RateLimiter:        brokenLimiter{},
			Logger:             logger,
			SkipNameValidation: new(true),
		})
		harness.Must(t, err)
		harness.Must(t, c.Watch(source.Func(enqueue)))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		harness.Must(t, c.Start(ctx))
	})
}

// No counter tells a rate limiter's panic from a negative delay, so the log must give its place.
func TestPanicInRateLimiterHasAPlace(t *testing.T) {
	for format, newLogger := range loggers {
		log := newLog(t, Options{Dir: testModuleDir, FailOnPanic: true})

		panicInLimiter(t, newLogger(&serialWriter{out: log.NewProcess()}))

		expect.Contains(t, format+": place", log.PanicWarnings(), "operatorlog/limiter_test.go:")
		expect.Contains(t, format+": value", log.PanicWarnings(), "no delay")
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

// BenchmarkWatch adds watches to a standby and to a running controller, and ends them. The time for
// one watch must not grow with their number.
func BenchmarkWatch(b *testing.B) {
	for _, phase := range []string{"standby", "running"} {
		for _, calls := range []int{1_000, 10_000} {
			b.Run(fmt.Sprint(phase, "/", calls), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					addAndEndWatches(b, calls, phase == "running")
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*calls), "ns/watch")
			})
		}
	}
}

// endCounter is a log sink that counts the watches whose end a controller has noticed.
type endCounter struct {
	logr.LogSink // of the methods, only those below are called
	ends         *sync.WaitGroup
}

func (endCounter) Init(logr.RuntimeInfo)            {}
func (endCounter) Enabled(int) bool                 { return true }
func (e endCounter) WithName(string) logr.LogSink   { return e }
func (e endCounter) WithValues(...any) logr.LogSink { return e }

func (e endCounter) Info(_ int, message string, _ ...any) {
	if message == "An EventSource has ended, the controller continues without it" {
		e.ends.Done()
	}
}

func addAndEndWatches(b *testing.B, calls int, running bool) {
	var ends, stopped sync.WaitGroup
	c, err := controller.NewUnmanaged("bench", controller.Options{Reconciler: &operator{}, Logger: logr.New(endCounter{ends: &ends})})
	if err != nil {
		b.Fatal(err)
	}
	watch := func(src source.Source) {
		if err := c.Watch(src); err != nil {
			b.Fatal(err)
		}
	}
	idle := source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error { return nil })

	ctx, stop := context.WithCancel(b.Context())
	defer stopped.Wait()
	defer stop()
	if running {
		ends.Add(calls)
		first := make(chan struct{})
		watch(source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			close(first)
			return nil
		}))
		stopped.Go(func() { _ = c.Start(ctx) }) // these sources cannot fail
		<-first
	}

	watching, end := context.WithCancel(ctx)
	for range calls {
		watch(source.Until(watching, idle))
	}
	end()
	ends.Wait()
}

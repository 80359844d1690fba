// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/source"
)

// BenchmarkWatch adds watches to a controller and ends them, both before it is started ("standby")
// and while it runs. The time per watch must not grow with the number of watches.
func BenchmarkWatch(b *testing.B) {
	for _, phase := range []string{"standby", "running"} {
		for _, watches := range []int{1_000, 10_000} {
			b.Run(fmt.Sprintf("%s/%d", phase, watches), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					addAndEndWatches(b, watches, phase == "running")
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*watches), "ns/watch")
			})
		}
	}
}

// addAndEndWatches adds watches to a new controller, and cancels them all. If the controller is
// running, it also waits until the end of each watch has been logged.
func addAndEndWatches(b *testing.B, watches int, running bool) {
	var pendingEnds sync.WaitGroup
	c, err := controller.NewUnmanaged("bench", controller.Options{
		Reconciler: &operator{}, // never called
		Logger:     logr.New(watchEndSink{onWatchEnd: pendingEnds.Done}),
	})
	must(b, err)
	if running {
		pendingEnds.Add(watches)
		stop := startForBenchmark(b, c)
		defer stop()
	}

	noEvents := source.Func(func(context.Context, requestQueue) error { return nil })
	watchCtx, endWatches := context.WithCancel(b.Context())
	for range watches {
		if err := c.Watch(source.Until(watchCtx, noEvents)); err != nil {
			b.Fatal(err)
		}
	}

	endWatches()
	pendingEnds.Wait()
}

// startForBenchmark starts c, and returns once it has started its sources.
func startForBenchmark(b *testing.B, c controller.Controller) (stop func()) {
	started := make(chan struct{})
	must(b, c.Watch(source.Func(func(context.Context, requestQueue) error {
		close(started)
		return nil
	})))

	ctx, cancel := context.WithCancel(b.Context())
	result := make(chan error, 1)
	go func() { result <- c.Start(ctx) }()
	<-started

	return func() {
		cancel()
		must(b, <-result)
	}
}

// watchEndSink is a log sink that calls onWatchEnd whenever the controller logs the end of a watch.
type watchEndSink struct {
	logr.LogSink // nil: only the methods below are called
	onWatchEnd   func()
}

func (watchEndSink) Init(logr.RuntimeInfo)            {}
func (watchEndSink) Enabled(int) bool                 { return true }
func (s watchEndSink) WithName(string) logr.LogSink   { return s }
func (s watchEndSink) WithValues(...any) logr.LogSink { return s }

func (s watchEndSink) Info(_ int, message string, _ ...any) {
	if message == "An EventSource has ended, the controller continues without it" {
		s.onWatchEnd()
	}
}

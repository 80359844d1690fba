// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

func TestLeaderIsSlowToAddItsWatchAgain(t *testing.T) {
	for name, kind := range sourceKinds {
		for _, delay := range []time.Duration{5 * time.Second, 29 * time.Second} {
			withOperator(t, fmt.Sprint(name, " after ", delay), true, func(o *operator) {
				first, stop := context.WithCancel(o.Context())
				o.watch(kind.of(o, o.remote(first)))
				o.start()
				var soonAfter atomic.Int32

				o.outage(func() {
					stop()
					o.must(o.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
						time.Sleep(delay)
						err := o.controller.Watch(kind.of(o, o.remote(ctx)))
						time.Sleep(500 * time.Millisecond)
						soonAfter.Store(o.reconciles.Load())
						return err
					})))
				})

				expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), 1)
				if name != "Kind of a wrapper" { // Start first waits for the wrapper to get a new cache
					expect.Equal(o, "reconciles half a second after Watch", soonAfter.Load(), 1)
				}
			})
		}
	}
}

func TestStartWaitsForANewWatch(t *testing.T) {
	for name, c := range map[string]struct {
		syncTimeout time.Duration
		meanwhile   func(o *operator, stop func()) // ten seconds after the start
		wait        time.Duration
		fails       bool
	}{
		"none comes":               {wait: 30 * time.Second, fails: true},
		"a short CacheSyncTimeout": {syncTimeout: 7 * time.Second, wait: 7 * time.Second, fails: true},
		"it is stopped":            {meanwhile: func(_ *operator, stop func()) { stop() }, wait: 10 * time.Second},
		"only useless ones come": {wait: 30 * time.Second, fails: true, meanwhile: func(o *operator, _ func()) {
			ended, end := context.WithCancel(o.Context())
			end()
			o.watch(source.Until(ended, idleWatch()))
			if o.controller.Watch(source.Channel(nil, o.handler())) == nil {
				o.Error("Watch accepts a channel that is nil")
			}
		}},
	} {
		withOperator(t, name, false, func(o *operator) {
			var logs atomic.Int32
			logger := funcr.New(func(_, line string) {
				if strings.Contains(line, "waiting for a new one") && strings.Contains(line, "its cache was stopped") {
					logs.Add(1)
				}
			}, funcr.Options{})
			var err error
			o.controller, err = controller.NewUnmanaged("waits", controller.Options{Reconciler: o, Logger: logger, CacheSyncTimeout: c.syncTimeout})
			o.must(err)
			cacheCtx, stopCache := context.WithTimeout(o.Context(), time.Minute)
			defer stopCache()
			o.watch(o.kind(o.remote(cacheCtx)))
			time.Sleep(time.Hour)
			ctx, stop := context.WithCancel(o.Context())
			defer stop()
			if c.meanwhile != nil {
				defer time.AfterFunc(10*time.Second, func() { c.meanwhile(o, stop) }).Stop()
			}

			began := time.Now()
			err = o.controller.Start(ctx)

			expect.Equal(o, "wait", time.Since(began).Round(time.Second), c.wait)
			expect.Equal(o, fmt.Sprint("Start fails with ", err), err != nil, c.fails)
			expect.Equal(o, "logs of the reason", logs.Load(), 1)
		})
	}
}

func TestStartFailsIfTheNewWatchEndsAtOnce(t *testing.T) {
	closing := func(after time.Duration) func(*operator, cache.Cache) source.Source {
		return func(o *operator, _ cache.Cache) source.Source {
			events := make(chan event.GenericEvent)
			time.AfterFunc(after, func() { close(events) })
			return source.Channel(events, o.handler())
		}
	}
	wrapped := func(o *operator, stopped cache.Cache) source.Source { return o.kind(struct{ cache.Cache }{stopped}) }

	for name, c := range map[string]struct {
		delay  time.Duration // after the start
		source func(o *operator, stopped cache.Cache) source.Source
	}{
		"a closed channel":                     {time.Second, closing(0)},
		"a closed channel, late":               {10 * time.Second, closing(0)},
		"a channel that lasts a second":        {time.Second, closing(time.Second)},
		"a wrapper of the stopped cache":       {time.Second, wrapped},
		"a wrapper of the stopped cache, late": {10 * time.Second, wrapped},
	} {
		withOperator(t, name, false, func(o *operator) {
			ctx, stopCache := context.WithCancel(o.Context())
			remote, observed := o.remote(ctx), observe(o)
			observed.watch(o.kind(remote))
			stopCache()
			time.Sleep(time.Minute) // virtual time, until the cache has stopped
			time.AfterFunc(c.delay, func() { observed.watch(c.source(o, remote)) })

			observed.runFor(o.Context())

			expect.Equal(o, "outcome", observed.outcome(), startFails)
		})
	}
}

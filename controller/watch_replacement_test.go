// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If all watches of a controller have stopped, another goroutine may be about to add a new one. So
// Start logs the reason once, and waits up to 30 seconds before it fails.
func TestStartWaitsForANewWatch(t *testing.T) {
	cases := map[string]struct {
		cacheSyncTimeout time.Duration
		afterTenSeconds  func(op *operator, stopController func())
		wantWait         time.Duration
		wantErr          bool
	}{
		"no watch is added": {wantWait: 30 * time.Second, wantErr: true},
		"a shorter CacheSyncTimeout limits the wait": {
			cacheSyncTimeout: 7 * time.Second,
			wantWait:         7 * time.Second,
			wantErr:          true,
		},
		"the controller is stopped": {
			afterTenSeconds: func(_ *operator, stopController func()) { stopController() },
			wantWait:        10 * time.Second,
		},
		"expired and invalid watches do not count": {
			afterTenSeconds: func(op *operator, _ func()) { addExpiredAndInvalidWatch(op) },
			wantWait:        30 * time.Second,
			wantErr:         true,
		},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			var reasonsLogged atomic.Int32
			logger := funcr.New(func(_, line string) {
				isAboutWaiting := strings.Contains(line, "waiting for a new one")
				if isAboutWaiting && strings.Contains(line, "its cache was stopped") {
					reasonsLogged.Add(1)
				}
			}, funcr.Options{})
			options := controller.Options{Reconciler: op, Logger: logger, CacheSyncTimeout: tc.cacheSyncTimeout}
			c, err := controller.NewUnmanaged("waits", options)
			must(t, err)
			op.controller = c
			addWatchAndStopItsCache(op)

			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			if tc.afterTenSeconds != nil {
				timer := time.AfterFunc(10*time.Second, func() { tc.afterTenSeconds(op, stop) })
				defer timer.Stop()
			}

			start := time.Now()
			err = c.Start(ctx)

			expect.Equal(t, "time until Start returned", time.Since(start).Round(time.Second), tc.wantWait)
			if gotErr := err != nil; gotErr != tc.wantErr {
				t.Errorf("Start returned %v, want an error: %t", err, tc.wantErr)
			}
			expect.Equal(t, "log lines with the reason", reasonsLogged.Load(), 1)
		})
	}
}

func addWatchAndStopItsCache(op *operator) {
	cacheCtx, cancel := context.WithTimeout(op.t.Context(), time.Minute)
	defer cancel()
	op.mustWatch(op.configMapSource(op.startCache(cacheCtx)))
	time.Sleep(time.Hour) // well past the timeout
}

func addExpiredAndInvalidWatch(op *operator) {
	expired, cancel := context.WithCancel(op.t.Context())
	cancel()
	op.mustWatch(source.Until(expired, idleSource()))

	if err := op.controller.Watch(source.Channel(nil, op.newHandler())); err == nil {
		op.t.Error("Watch accepted a nil channel, want an error")
	}
}

// A replacement that ends right away must not let the controller start without a working watch.
func TestStartFailsIfTheNewWatchEndsAtOnce(t *testing.T) {
	type sourceFactory func(op *operator, stoppedCache cache.Cache) source.Source
	channelClosedAfter := func(lifetime time.Duration) sourceFactory {
		return func(op *operator, _ cache.Cache) source.Source {
			events := make(chan event.GenericEvent)
			time.AfterFunc(lifetime, func() { close(events) })
			return source.Channel(events, op.newHandler())
		}
	}
	wrapStoppedCache := func(op *operator, stoppedCache cache.Cache) source.Source {
		return op.configMapSource(wrappedCache{stoppedCache})
	}

	// Start waits at least three seconds. These times are before and after that.
	const early, late = time.Second, 10 * time.Second
	cases := map[string]struct {
		addedAt   time.Duration
		newSource sourceFactory
	}{
		"closed channel, early":        {addedAt: early, newSource: channelClosedAfter(0)},
		"closed channel, late":         {addedAt: late, newSource: channelClosedAfter(0)},
		"channel that lasts a second":  {addedAt: early, newSource: channelClosedAfter(time.Second)},
		"wrapped stopped cache, early": {addedAt: early, newSource: wrapStoppedCache},
		"wrapped stopped cache, late":  {addedAt: late, newSource: wrapStoppedCache},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			c := newObservedController(op)
			cacheCtx, stopCache := context.WithCancel(t.Context())
			watchedCache := op.startCache(cacheCtx)
			c.mustWatch(op.configMapSource(watchedCache))
			stopCache()
			time.Sleep(time.Minute) // until the cache has stopped

			time.AfterFunc(tc.addedAt, func() { c.mustWatch(tc.newSource(op, watchedCache)) })
			c.startAndWait(t.Context())

			expect.Equal(t, "outcome", c.outcome(), startFails)
		})
	}
}

// The controller holds no lock while it logs the end of a watch, so a logger can call Watch.
func TestLoggerMayReplaceAWatchThatHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		c := &observedController{op: op}
		logger := funcr.New(func(_, line string) {
			if strings.Contains(line, "An EventSource has ended") {
				c.mustWatch(op.configMapSource(op.startCache(t.Context())))
			}
		}, funcr.Options{})
		var err error
		c.Controller, err = controller.NewUnmanaged("observed", controller.Options{Reconciler: op, Logger: logger})
		must(t, err)
		events := make(chan event.GenericEvent)
		c.mustWatch(source.Channel(events, &handler.EnqueueRequestForObject{}))
		c.startAndWait(t.Context())

		close(events)
		time.Sleep(time.Minute) // until the new watch has synced

		expect.Equal(t, "outcome", c.outcome(), getsEvents)
	})
}

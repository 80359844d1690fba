// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A controller learns that the cache behind a wrapper has stopped only when it starts the watch.
func TestStartFailsIfOnlyAnEarlierStoppedWatchIsOfTheSetup(t *testing.T) {
	withOperator(t, "the second Start", false, func(o *operator) {
		ctx, stopCaches := context.WithCancel(o.Context())
		c := observe(o)
		c.watch(o.kind(o.remote(ctx)))
		stop := c.runFor(o.Context())
		c.watch(sourceKinds["Kind of a wrapper"].of(o, o.remote(ctx)))
		time.Sleep(time.Minute)
		stop()
		stopCaches()
		o.reconciles.Store(0)
		time.Sleep(time.Minute)

		c.runFor(o.Context())

		expect.Equal(o, "outcome", c.outcome(), startFails)
	})
}

func TestStandbyWithManyWatchesReleasesStoppedCaches(t *testing.T) {
	for watches, later := range map[int]int{99: 1, 1000: 11} {
		withOperator(t, fmt.Sprint(watches, " watches"), false, func(o *operator) {
			c := observe(o)
			ctx, stop := context.WithCancel(o.Context())
			c.watch(o.kind(o.remote(ctx)))
			for range watches {
				c.watch(idleWatch())
			}
			time.Sleep(time.Minute)
			stop()
			time.Sleep(time.Minute)

			for range later {
				c.watch(idleWatch())
			}

			expect.Equal(o, "kept", o.kept(), nil)
			expect.Equal(o, "outcome", c.outcome(), logsError)
		})
	}
}

func TestFailedStartLeavesItsWatchAsItWas(t *testing.T) {
	withOperator(t, "three Starts", false, func(o *operator) {
		cacheCtx, stopCache := context.WithCancel(o.Context())
		wanted, unwatch := context.WithCancel(o.Context())
		c := observe(o)
		c.watch(source.Until(wanted, o.kind(o.remote(cacheCtx))))
		stopCache()
		time.Sleep(time.Minute) // virtual time, until the cache has stopped

		for _, start := range []string{"first", "second"} {
			ctx, cancel := context.WithTimeout(o.Context(), time.Hour)
			err := c.Controller.Start(ctx)
			cancel()
			if want := "failed to wait for observed caches to sync"; !strings.Contains(fmt.Sprint(err), want) {
				o.Errorf("the %s Start returns %v, want %q", start, err, want)
			}
		}

		unwatch()
		c.reset()
		c.runFor(o.Context())
		expect.Equal(o, "outcome after the end of Until", c.outcome(), staysQuiet)
	})
}

// A mistake here shows only in some orders of the goroutines, so the test has many rounds.
func TestStartFailsIfItsWatchesHaveEndedInDifferentWays(t *testing.T) {
	for round := range 20 {
		withOperator(t, fmt.Sprint("round ", round), false, func(o *operator) {
			ctx, stopCache := context.WithCancel(o.Context())
			remote, events := o.remote(ctx), make(chan event.GenericEvent)
			c := observe(o)
			c.watch(o.kind(remote))
			c.watch(source.Channel(events, &handler.EnqueueRequestForObject{}))
			stop := c.runFor(o.Context())
			o.must(remote.RemoveInformer(ctx, &corev1.ConfigMap{}))
			time.Sleep(time.Minute) // virtual time, until the controller has seen the end
			stop()
			stopCache()
			close(events)
			time.Sleep(time.Minute) // virtual time, until the cache has stopped

			c.runFor(o.Context())

			expect.Equal(o, "outcome", c.outcome(), startFails)
		})
	}
}

func TestLoggerMayReplaceAWatchThatHasEnded(t *testing.T) {
	withOperator(t, "a closed channel", false, func(o *operator) {
		c := &observed{operator: o}
		logger := funcr.New(func(_, line string) {
			if strings.Contains(line, "An EventSource has ended") {
				c.watch(o.kind(o.remote(o.Context())))
			}
		}, funcr.Options{})
		var err error
		c.Controller, err = controller.NewUnmanaged("observed", controller.Options{Reconciler: o, Logger: logger})
		o.must(err)
		events := make(chan event.GenericEvent)
		c.watch(source.Channel(events, &handler.EnqueueRequestForObject{}))
		c.runFor(o.Context())

		close(events)
		time.Sleep(time.Minute) // virtual time, until the new watch has synced

		expect.Equal(o, "outcome", c.outcome(), getsEvents)
	})
}

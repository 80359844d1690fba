// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"testing"
	"time"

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

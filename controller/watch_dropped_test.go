// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// droppedWatches returns how many watches the controller has dropped with an error in the log.
func (c *observedController) droppedWatches() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Count(strings.Join(c.loggedErrors, "\n"), "the controller continues without it")
}

// Start does not wait for a wrapper's next cache, so it must say that it runs without that watch.
func TestWatchOfAWrapperThatIsLateIsDroppedWithAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		c := newObservedController(op)
		wrapper := newReplaceableCache(op)
		c.mustWatch(idleSource())
		c.mustWatch(op.configMapSource(wrapper))
		time.Sleep(time.Second) // until the cache runs
		wrapper.stopCache()
		time.Sleep(time.Second) // until it has stopped
		time.AfterFunc(time.Second, wrapper.startNewCache)

		c.startAndWait(t.Context())

		expect.Equal(t, "watches dropped with an error", c.droppedWatches(), 1)
	})
}

// A running controller drops a late watch whose cache has stopped. That is an error only if the
// program may have meant to replace the cache, rather than to end the watch.
func TestLateWatchIsDroppedWithAnErrorIfItMayBeNeeded(t *testing.T) {
	tests := map[string]struct {
		wrapped, movesHandlers, endsWithCache bool
		wantErrors                            int
	}{
		"a cluster leaves":                    {wantErrors: 0},
		"a wrapped cluster leaves with Until": {wrapped: true, endsWithCache: true, wantErrors: 0},
		"a wrapper replaces its cache":        {wrapped: true, wantErrors: 1},
		"a wrapper moves its handlers":        {wrapped: true, movesHandlers: true, wantErrors: 1},
	}
	for name, tc := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			c := newObservedController(op)
			c.startAndWait(t.Context())
			wrapper := newReplaceableCache(op)
			wrapper.movesHandlers = tc.movesHandlers
			src := op.configMapSource(wrapper.current)
			if tc.wrapped {
				src = op.configMapSource(wrapper)
			}
			watchCtx, endWatch := context.WithCancel(t.Context())
			defer endWatch()
			c.mustWatch(source.Until(watchCtx, src))
			time.Sleep(time.Minute) // until the watch has synced

			wrapper.stopCache()
			if tc.endsWithCache {
				time.Sleep(time.Millisecond)
				endWatch()
			}
			time.Sleep(time.Minute)

			expect.Equal(t, "watches dropped with an error", c.droppedWatches(), tc.wantErrors)
		})
	}
}

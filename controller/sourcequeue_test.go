// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// client-go's queue counts each delayed key as a retry, but an ordinary event is none.
func TestEventsAreNoRetriesWithoutThePriorityQueue(t *testing.T) {
	cases := map[string]struct {
		opts        priorityqueue.AddOpts
		wantRetries float64
	}{
		"an event":     {wantRetries: 0},
		"delayed":      {opts: priorityqueue.AddOpts{After: time.Second}, wantRetries: 1},
		"rate limited": {opts: priorityqueue.AddOpts{RateLimited: true}, wantRetries: 1},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			withPlainQueue := func(o *Options) { o.UsePriorityQueue = new(false) }
			c := startController(t, uniqueName("plain"), returning(reconcile.Result{}, nil), withPlainQueue)

			c.queue.(priorityqueue.PriorityQueue[reconcile.Request]).AddWithOpts(tc.opts, request("p"))
			time.Sleep(time.Minute)

			expect.Equal(t, "reconciles", valueOf(t, "controller_runtime_reconcile_total", c.name), 1)
			expect.Equal(t, "retries", valueOf(t, "workqueue_retries_total", c.name), tc.wantRetries)
		})
	}
}

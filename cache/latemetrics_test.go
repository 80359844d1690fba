// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The metrics describe a late watch.
func TestMetricsOfALateWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		type values struct{ unconfirmedWrites, stuck, serverReads float64 }
		readMetrics := func() values {
			return values{
				unconfirmedWrites: r.gauge("unconfirmed_writes"),
				stuck:             r.gauge("stuck"),
				serverReads:       r.gauge("live_reads_total"),
			}
		}
		r.fillCache()
		r.server.Hold("configmaps") // pauses the watch

		r.mustCreate(cm("a", "new"))
		expect.Equal(t, "after a write", readMetrics(), values{unconfirmedWrites: 1})

		r.get("a", "new") // waits for the event in vain, and then asks the server
		expect.Equal(t, "after a read", readMetrics(),
			values{unconfirmedWrites: 1, stuck: 1, serverReads: 1})

		r.wantAllConfirmed() // resumes the watch
		expect.Equal(t, "after the event", readMetrics(), values{serverReads: 1})
	})
}

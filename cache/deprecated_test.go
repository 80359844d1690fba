// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	"github.com/wherry-dev/wherry/cache"
)

func TestMetricsOfALateWatch(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		values := func() []float64 {
			return []float64{r.gauge("overlay_keys"), r.gauge("stuck"), r.gauge("fetches_total")}
		}
		r.list()
		r.server.Hold("configmaps")
		r.must(r.client.Create(t.Context(), cm("a", "new")))
		r.want(values(), []float64{1, 0, 0})
		r.get("a", "new")
		r.want(values(), []float64{1, 1, 1})
		r.wantAllConfirmed()
		r.want(values(), []float64{0, 0, 1})
	})
}

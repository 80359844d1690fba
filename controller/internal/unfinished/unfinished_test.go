// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/wherry-dev/wherry/internal/expect"
)

// If a reconcile calls RetryWithin several times, the shortest positive limit applies.
func TestShortestPositiveLimitCounts(t *testing.T) {
	RetryWithin(t.Context(), time.Second) // Outside of a reconcile, this must not panic.

	var note Note
	reconcileCtx := context.WithValue(t.Context(), Key{}, &note)
	steps := []struct {
		name        string
		limit, want time.Duration
	}{
		{name: "a negative limit sets none", limit: -1, want: 0},
		{name: "the first positive limit applies", limit: 5, want: 5},
		{name: "a longer limit is ignored", limit: 7, want: 5},
		{name: "a shorter limit applies", limit: 3, want: 3},
		{name: "zero is ignored", limit: 0, want: 3},
		{name: "a negative limit is ignored", limit: -1, want: 3},
	}
	for _, step := range steps {
		RetryWithin(reconcileCtx, step.limit)

		expect.Equal(t, step.name, note.RetryLimit(), step.want)
	}
}

// The shards of a controller share the gauges, so each Set must subtract exactly what it added.
func TestForgetSubtractsEachObjectOnce(t *testing.T) {
	gauges := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "objects"}, []string{"controller", "state"})
	gauge := func(state State) float64 {
		return testutil.ToFloat64(gauges.WithLabelValues("web", string(state)))
	}
	otherShard := NewSet[string](gauges, "web")
	otherShard.Put("other", Waiting) // stays in the gauge throughout
	set := NewSet[string](gauges, "web")
	set.Put("a", Waiting)
	set.Put("b", Stalled)
	set.Put("c", Failing)

	type counts struct{ waiting, stalled, failing float64 }
	steps := []struct {
		name, key string
		state     State
		want      counts
		wantEmpty bool
	}{
		{name: "forget a", key: "a", state: Waiting, want: counts{waiting: 1, stalled: 1, failing: 1}},
		{name: "forget a again", key: "a", state: Waiting, want: counts{waiting: 1, stalled: 1, failing: 1}},
		{name: "forget c", key: "c", state: Failing, want: counts{waiting: 1, stalled: 1}},
		{name: "forget b", key: "b", state: Stalled, want: counts{waiting: 1}, wantEmpty: true},
	}
	for _, step := range steps {
		set.Forget(func(key string, state State) bool { return key == step.key && state == step.state })

		got := counts{waiting: gauge(Waiting), stalled: gauge(Stalled), failing: gauge(Failing)}
		expect.Equal(t, step.name+": gauges", got, step.want)
		expect.Equal(t, step.name+": IsEmpty", set.IsEmpty(), step.wantEmpty)
	}
}

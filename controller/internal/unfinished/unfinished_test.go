// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestShortestPositiveLimitCounts(t *testing.T) {
	RetryWithin(t.Context(), time.Second) // outside of a reconcile
	var note Note
	ctx := context.WithValue(t.Context(), Key{}, &note)
	for _, step := range []struct{ limit, want time.Duration }{{-1, 0}, {5, 5}, {7, 5}, {3, 3}, {0, 3}, {-1, 3}} {
		RetryWithin(ctx, step.limit)
		if got := note.RetryLimit(); got != step.want {
			t.Errorf("after %d the limit is %d, want %d", step.limit, got, step.want)
		}
	}
}

func TestForgetSubtractsEachObjectOnce(t *testing.T) {
	gauges := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "objects"}, []string{"controller", "state"})
	NewSet[string](gauges, "c").Put("of another shard", Waiting)
	s := NewSet[string](gauges, "c")
	s.Put("a", Waiting)
	s.Put("b", Stalled)
	s.Put("c", Failing)
	count := func(state State) float64 { return testutil.ToFloat64(gauges.WithLabelValues("c", string(state))) }
	for _, step := range []struct{ gone, want string }{
		{"a waiting", "1 1 1 false"}, {"a waiting", "1 1 1 false"}, {"c failing", "1 1 0 false"}, {"b stalled", "1 0 0 true"},
	} {
		s.Forget(func(key string, state State) bool { return key+" "+string(state) == step.gone })
		if got := fmt.Sprint(count(Waiting), count(Stalled), count(Failing), s.IsEmpty()); got != step.want {
			t.Errorf("without %s, the gauges and IsEmpty are %s, want %s", step.gone, got, step.want)
		}
	}
}

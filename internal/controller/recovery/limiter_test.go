// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"k8s.io/client-go/util/workqueue"
)

// panickingLimiter panics, except that When returns answer if that is set.
type panickingLimiter struct{ answer time.Duration }

func (o panickingLimiter) When(string) time.Duration {
	if o.answer == 0 {
		panic("boom")
	}
	return o.answer
}
func (panickingLimiter) Forget(string)          { panic("boom") }
func (panickingLimiter) NumRequeues(string) int { panic("boom") }

// TestLimiter checks that invalid results are replaced, counted, and logged
// once with the key.
func TestLimiter(t *testing.T) {
	for name, c := range map[string]struct {
		of     workqueue.TypedRateLimiter[string]
		delay  time.Duration
		faults float64 // of the three calls below
	}{
		"none":     {workqueue.NewTypedItemFastSlowRateLimiter[string](time.Minute, time.Hour, 9), time.Minute, 0},
		"negative": {panickingLimiter{answer: -time.Hour}, time.Second, 3},
		"panics":   {panickingLimiter{}, time.Second, 3},
	} {
		var lines []string
		controller := uniqueName("limiter " + name)
		l := Limiter[string]{c.of, NewRecorder(controller, funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{}))}
		l.Forget("a/p")
		if n := l.NumRequeues("a/p"); n != 0 {
			t.Errorf("%s: %d requeues, want none", name, n)
		}
		if d := l.When("a/p"); d != c.delay {
			t.Errorf("%s: the delay is %s, want %s", name, d, c.delay)
		}
		if n := testutil.ToFloat64(faultsTotal().WithLabelValues(controller, string(RateLimiter))); n != c.faults {
			t.Errorf("%s: %v faults are counted, want %v", name, n, c.faults)
		}
		if len(lines) != int(min(c.faults, 1)) || c.faults > 0 && !strings.Contains(lines[0], "a/p") {
			t.Errorf("%s: the lines are %q", name, lines)
		}
	}
}

func TestZeroIsAValidDelay(t *testing.T) {
	l := Limiter[string]{Limiter: workqueue.NewTypedItemFastSlowRateLimiter[string](0, time.Hour, 1)}
	if got := l.When("a/p"); got != 0 {
		t.Errorf("the delay is %s, want none", got)
	}
}

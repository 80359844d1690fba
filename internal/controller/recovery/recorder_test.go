// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// nameCounter is the number of names that uniqueName has returned.
var nameCounter atomic.Int64

// uniqueName returns a new controller name, because the metrics of a name are
// never reset.
func uniqueName(name string) string { return fmt.Sprint(name, " ", nameCounter.Add(1)) }

// TestRecorder checks that every fault is counted and that the first of each
// kind is logged with its key.
func TestRecorder(t *testing.T) {
	var lines []string
	name := uniqueName("keeper")
	r := NewRecorder(name, funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{}))
	ctx := IntoContext(t.Context(), r)
	for range 3 {
		FromContext(ctx).Record(Predicate, "a/p", errors.New("boom"))
		FromContext(ctx).Record(Handler, "a/q", errors.New("bang"))
	}
	for _, kind := range []Kind{Predicate, Handler} {
		if n := testutil.ToFloat64(faultsTotal().WithLabelValues(name, string(kind))); n != 3 {
			t.Errorf("%s is counted %v times, want 3", kind, n)
		}
	}
	if len(lines) != 2 || !strings.Contains(lines[0], "a/p") || !strings.Contains(lines[1], "a/q") {
		t.Errorf("the lines are %q", lines)
	}
	var none *Recorder
	none.Record(Handler, "k", nil)
}

func TestFromContextWithoutRecorder(t *testing.T) {
	var lines []string
	ctx := logr.NewContext(t.Context(), funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{}))
	FromContext(ctx).Record(RateLimiter, "k", errors.New("boom"))
	FromContext(t.Context()).Record(RateLimiter, "k", errors.New("boom"))
	if len(lines) != 1 {
		t.Errorf("the lines are %q, want one", lines)
	}
}

func TestDeleteMetricsKeepsOtherControllers(t *testing.T) {
	ended, other := uniqueName("ended"), uniqueName("other")
	r := NewRecorder(ended, logr.Discard())
	r.Record(Handler, "k", nil)
	r.Record(Predicate, "k", nil)
	NewRecorder(other, logr.Discard()).Record(Handler, "k", nil)
	r.DeleteMetrics()
	(*Recorder)(nil).DeleteMetrics()
	families, err := metrics.Registry.Gather()
	if got := fmt.Sprint(families); err != nil || strings.Contains(got, `"`+ended+`"`) || !strings.Contains(got, `"`+other+`"`) {
		t.Errorf("got %s and %v, want series of %q and none of %q", got, err, other, ended)
	}
}

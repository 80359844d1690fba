// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// must stops the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// runInVirtualTime is t.Run with synctest.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// returning creates a reconciler that always returns result and err.
func returning(result reconcile.Result, err error) reconcile.Func {
	return func(context.Context, reconcile.Request) (reconcile.Result, error) { return result, err }
}

// expectLoggedOnce checks that exactly one log line contains text.
func expectLoggedOnce(t *testing.T, logs *logLines, text string) {
	t.Helper()
	if got := len(logs.with(text)); got != 1 {
		allLines := logs.with("")
		t.Errorf("%d log lines contain %q, want 1; the log is %q", got, text, allLines)
	}
}

// valueOf returns the total of a metric over all series of one controller. For a histogram, that is
// the sum of the observed values.
func valueOf(t *testing.T, metric, controllerName string) (total float64) {
	families, err := metrics.Registry.Gather()
	must(t, err)

	for _, family := range families {
		if family.GetName() != metric {
			continue
		}
		for _, series := range family.GetMetric() {
			if controllerLabel := series.GetLabel()[0]; controllerLabel.GetValue() == controllerName {
				// A series has one of these types. The other two getters return zero.
				total += series.GetCounter().GetValue()
				total += series.GetGauge().GetValue()
				total += series.GetHistogram().GetSampleSum()
			}
		}
	}
	return total
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager/metrics"
)

func TestUnfinishedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type step struct {
			condition string
			err       error
			want      string
		}
		var now step
		var q queue
		c := unmanaged(t, "unfinished", reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			unfinished.NoteCondition(ctx, now.condition)
			return reconcile.Result{}, now.err
		}))
		err := c.Watch(source.Func(func(_ context.Context, given queue) error { q = given; return nil }))
		if err != nil {
			t.Fatal(err)
		}
		c.unmanaged = false // its series outlive the run
		end := begin(t, c)
		synctest.Wait()
		failure := errors.New("failed")
		for _, now = range []step{
			{"", failure, "failing=1"}, {"", failure, "failing=1"}, {"", reconcile.TerminalError(failure), "stalled=1"},
			{"", conflict(), "stalled=1"}, {"", nil, ""}, {"Reconciling", nil, "waiting=1"}, {"Reconciling", failure, "failing=1"},
			{"Ready", nil, ""}, {"Stalled", failure, "stalled=1"},
		} {
			q.Add(request("a"))
			synctest.Wait()
			if got := UnfinishedOf(t, c.name); got != now.want {
				t.Errorf("after %+v: got %q", now, got)
			}
		}
		err = end()
		if err != nil || UnfinishedOf(t, c.name) != "" {
			t.Errorf("after the stop: %v, %q", err, UnfinishedOf(t, c.name))
		}
	})
}

// UnfinishedOf describes the gauges of a controller that are not zero.
func UnfinishedOf(t *testing.T, name string) (text string) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "wherry_unfinished_objects" && m.GetLabel()[0].GetValue() == name && m.GetGauge().GetValue() != 0 {
				text += fmt.Sprint(m.GetLabel()[1].GetValue(), "=", m.GetGauge().GetValue())
			}
		}
	}
	return text
}

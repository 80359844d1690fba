// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// The gauge wherry_unfinished_objects counts the objects whose last reconcile left them waiting,
// failing (to be retried) or stalled (not to be retried).

package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// UnfinishedGauges returns "state=count" for each gauge of a controller that is not zero. It is
// exported for the tests in package controller_test.
func UnfinishedGauges(t *testing.T, controllerName string) (text string) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	must(t, err)

	for _, family := range families {
		if family.GetName() != "wherry_unfinished_objects" {
			continue
		}
		for _, series := range family.GetMetric() {
			name, state := series.GetLabel()[0].GetValue(), series.GetLabel()[1].GetValue()
			count := series.GetGauge().GetValue()
			if name == controllerName && count != 0 {
				text += fmt.Sprintf("%s=%v", state, count)
			}
		}
	}
	return text
}

// One object is reconciled again and again. Its state follows from the error and the status
// condition of the latest reconcile, and it no longer counts once the controller has stopped.
func TestUnfinishedObjects(t *testing.T) {
	type step struct {
		name      string
		condition string
		err       error
		want      string
	}
	failedErr := errors.New("failed")
	steps := []step{
		{name: "an error", err: failedErr, want: "failing=1"},
		{name: "a second error", err: failedErr, want: "failing=1"},
		{name: "a terminal error", err: reconcile.TerminalError(failedErr), want: "stalled=1"},
		{name: "a conflict, which keeps the state", err: conflict(), want: "stalled=1"},
		{name: "a success", want: ""},
		{name: "Reconciling", condition: "Reconciling", want: "waiting=1"},
		{name: "Reconciling with an error", condition: "Reconciling", err: failedErr, want: "failing=1"},
		{name: "Ready", condition: "Ready", want: ""},
		{name: "Stalled with an error", condition: "Stalled", err: failedErr, want: "stalled=1"},
	}
	synctest.Test(t, func(t *testing.T) {
		var current step
		reconciler := func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			unfinished.NoteCondition(ctx, current.condition)
			return reconcile.Result{}, current.err
		}
		c := startController(t, "unfinished", reconciler)
		// An unmanaged controller deletes its gauges when it stops, which would defeat the last
		// check.
		c.unmanaged = false

		for _, current = range steps {
			c.queue.Add(request("a"))
			synctest.Wait()

			expect.Equal(t, "gauges after "+current.name, UnfinishedGauges(t, c.name), current.want)
		}

		c.stop()

		expect.Equal(t, "gauges after the stop", UnfinishedGauges(t, c.name), "")
	})
}

// sweepPeriod is how often a controller looks for objects that were deleted without a reconcile.
const sweepPeriod = time.Minute

// A sweep forgets a stalled object only if every cache of the reconciled kind is sure that it is
// gone. A failing object always counts, because it is still being retried.
func TestObjectIsForgottenOnlyIfItIsCertainlyGone(t *testing.T) {
	noPods := func() source.Source { return podSource(&stubCache{}) }
	fullCache := func() cache.Cache { return &stubCache{feed: stubFeed{version: "1"}} } // has every object
	failOrStall := func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		if req.Name == "failing" {
			return reconcile.Result{}, serverError(503, 3600) // retry in an hour, after the test
		}
		return reconcile.Result{}, reconcile.TerminalError(errTeapot)
	}

	synctest.Test(t, func(t *testing.T) {
		cases := map[string]struct {
			sources       []source.Source
			wantForgotten bool
		}{
			"gone from both caches": {sources: []source.Source{noPods(), noPods()}, wantForgotten: true},
			"only a child has its name": {
				sources:       []source.Source{childSource(fullCache(), &corev1.Secret{}, &corev1.Pod{}), noPods()},
				wantForgotten: true,
			},
			"no cache to ask":         {sources: nil},
			"the second cache has it": {sources: []source.Source{noPods(), podSource(fullCache())}},
			"the second cache has not synced": {
				sources: []source.Source{noPods(), podSource(&stubCache{feed: stubFeed{notSynced: true}})},
			},
			"the second cache fails": {
				sources: []source.Source{noPods(), podSource(&stubCache{err: errTeapot})},
			},
			"the second cache is another implementation": {
				sources: []source.Source{noPods(), podSource(&informertest.FakeInformers{})},
			},
		}
		for name, tc := range cases {
			c := startController(t, uniqueName("sweep"), failOrStall)
			time.Sleep(sweepPeriod + time.Second) // sweeps must go on after one that finds nothing
			for _, src := range tc.sources {
				must(t, c.Watch(src))
			}

			must(t, c.Watch(queuing("failing", "stalled")))
			time.Sleep(sweepPeriod)

			gauges := UnfinishedGauges(t, c.name)
			forgotten := !strings.Contains(gauges, "stalled=1")
			expect.Contains(t, name+": gauges", gauges, "failing=1")
			expect.Equal(t, name+": the stalled object is forgotten", forgotten, tc.wantForgotten)
			c.stop()
		}
	})
}

// An int key names no object and has no namespace, not even the empty one. So neither a sweep nor
// an error about an unwatched namespace makes the controller forget it.
func TestKeyWithoutANameIsNeverGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stall := reconcile.TypedFunc[int](func(context.Context, int) (reconcile.Result, error) {
			return reconcile.Result{}, reconcile.TerminalError(unwatchedNamespaceError(""))
		})
		addKey := func(_ context.Context, q workqueue.TypedRateLimitingInterface[int]) error {
			q.Add(1)
			return nil
		}
		name := uniqueName("numbers")
		c, err := NewTypedUnmanaged(name, TypedOptions[int]{Reconciler: stall})
		must(t, err)
		must(t, c.Watch(source.TypedFunc[int](addKey)))

		go func() { _ = c.Start(t.Context()) }() // runs until the test ends
		time.Sleep(sweepPeriod + time.Second)

		expect.Equal(t, "gauges after a sweep", UnfinishedGauges(t, name), "stalled=1")
	})
}

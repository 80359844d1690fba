// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// These tests cover the gauge wherry_looping_objects. The Recorder looks for loops once per period
// of five seconds, so two periods suffice for it to notice that one has begun or ended.
const twoPeriods = 10 * time.Second

// noSeries is the value to expect if the gauge has no series for a controller.
const noSeries = ""

// requireGauge stops the test unless the controller's gauge has the value want.
func requireGauge(t *testing.T, controllerName, when, want string) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}

	got := noSeries
	for _, family := range families {
		if family.GetName() != "wherry_looping_objects" {
			continue
		}
		for _, series := range family.GetMetric() {
			if series.GetLabel()[0].GetValue() == controllerName {
				got += fmt.Sprint(series.GetGauge().GetValue())
			}
		}
	}
	if got != want {
		t.Fatalf("%s: wherry_looping_objects is %q, want %q", when, got, want)
	}
}

// The gauge must not dip when the Recorder starts counting a new period.
func TestGaugeLastsAsLongAsTheLoop(t *testing.T) {
	const scrapeInterval = 1700 * time.Millisecond // hits a different point of the period each time
	loopNames := []string{"a status timestamp", "a watch on leases", "a requeue without a unit"}
	if testing.Short() {
		loopNames = loopNames[:1]
	}
	for _, name := range loopNames {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				loops[name].set(w) // adds the controller "a", which loops on one object
				stop := w.start()
				defer stop()
				time.Sleep(twoPeriods + time.Second)

				for i := range 8 {
					requireGauge(t, "a", fmt.Sprint("scrape ", i), "1")
					time.Sleep(scrapeInterval)
				}
			})
		})
	}
}

// A loopEnding is a way to end a loop. Either the object is deleted, or the reconciler stops
// writing and returns result.
type loopEnding struct {
	deleteObject bool
	result       reconcile.Result
}

func TestGaugeFallsWhenTheLoopEnds(t *testing.T) {
	endings := map[string]loopEnding{
		"the object converges":   {result: reconcile.Result{}},
		"the object is polled":   {result: reconcile.Result{RequeueAfter: 400 * time.Millisecond}},
		"the object runs rarely": {result: reconcile.Result{RequeueAfter: 3 * time.Second}},
		"the object is deleted":  {deleteObject: true},
	}
	for name, ending := range endings {
		debugPageSettings := []bool{false, true}
		if testing.Short() { // Run each ending once, and only one of them with the page.
			debugPageSettings = []bool{name == "the object is polled"}
		}
		for _, debugPage := range debugPageSettings {
			t.Run(fmt.Sprint(name, ", page ", debugPage), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { checkGaugeFalls(t, ending, debugPage) })
			})
		}
	}
}

// checkGaugeFalls lets a controller loop by writing a timestamp, and then ends the loop.
func checkGaugeFalls(t *testing.T, ending loopEnding, debugPage bool) {
	const controllerName = "ends"
	w := newWorld(t)
	if debugPage {
		w.enableDebugPage()
	}
	var stopWriting atomic.Bool
	w.addController(controllerName, func(ctx context.Context) (reconcile.Result, error) {
		if stopWriting.Load() {
			return ending.result, nil
		}
		time.Sleep(reconcileTime)
		return reconcile.Result{}, w.patchWidgetStatus(ctx, "at", now())
	})
	stop := w.start()
	defer stop()

	time.Sleep(time.Second)
	requireGauge(t, controllerName, "at the start", "0")

	time.Sleep(twoPeriods)
	requireGauge(t, controllerName, "in the loop", "1")

	if ending.deleteObject {
		w.must(w.GetClient().Delete(t.Context(), widget()))
	} else {
		stopWriting.Store(true)
	}
	time.Sleep(twoPeriods + time.Second)
	requireGauge(t, controllerName, "after the loop", "0")
}

// Controllers with the same name, such as shards, add up in one series. It ends with the last one.
func TestGaugeOfSeveralControllers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopFirst := startControllerWithTwoLoops(t, "twins")
		stopSecond := startControllerWithTwoLoops(t, "twins")
		time.Sleep(time.Minute)
		requireGauge(t, "twins", "with both controllers", "4")

		stopFirst()
		requireGauge(t, "twins", "with one controller", "2")

		stopSecond()
		requireGauge(t, "twins", "with no controller", noSeries)
	})
}

// startControllerWithTwoLoops starts a controller that requeues two keys without a pause.
func startControllerWithTwoLoops(t *testing.T, name string) (stop func()) {
	c, err := controller.NewTypedUnmanaged(name, controller.TypedOptions[int]{
		Logger: logr.Discard(),
		Reconciler: reconcile.TypedFunc[int](func(context.Context, int) (reconcile.Result, error) {
			time.Sleep(reconcileTime)
			return reconcile.Result{RequeueAfter: 5 * time.Nanosecond}, nil
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	addTwoKeys := func(_ context.Context, q workqueue.TypedRateLimitingInterface[int]) error {
		q.Add(1)
		q.Add(2)
		return nil
	}
	if err := c.Watch(source.TypedFunc[int](addTwoKeys)); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Start(ctx) }()
	return func() {
		cancel()
		expect.ErrorIs(t, "Start", <-ended, nil)
	}
}

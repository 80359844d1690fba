// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Reset and Check extend the comparison to state outside the cluster. This controller creates a
// second disk if its status update fails.
func TestExternalSystem(t *testing.T) {
	t.Parallel()
	var disks atomic.Int32
	scenario := newAppScenario(onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if app.Status.Phase == "" {
			disks.Add(1)
		}
		return 0, setPhase(ctx, c, app, "Ready")
	}))
	scenario.Reset = func() { disks.Store(0) }
	scenario.Check = func(context.Context, client.Client) error {
		if n := disks.Load(); n != 1 {
			return fmt.Errorf("%d disks", n)
		}
		return nil
	}

	result := mustExplore(t, scenario, options{only: serverError + firstStatusUpdate})

	wantFindings(t, result, 1)
	expect.Equal(t, "problem", result.findings[0].problem.text, "Check failed: 2 disks")
}

// addPanickingController adds an unmanaged controller that panics if a request fails.
func addPanickingController(mgr ctrl.Manager) error {
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		app := &App{}
		getErr := mgr.GetClient().Get(ctx, req.NamespacedName, app)
		updateErr := setPhase(ctx, mgr.GetClient(), app, "Ready")
		if err := errors.Join(getErr, updateErr); err != nil && ctx.Err() == nil {
			panic(err)
		}
		return reconcile.Result{}, nil
	})
	c, err := controller.NewUnmanaged("unmanaged",
		controller.Options{Reconciler: reconciler, SkipNameValidation: new(true)})
	if err != nil {
		return err
	}
	apps := source.Kind(mgr.GetCache(), &App{}, &handler.TypedEnqueueRequestForObject[*App]{})
	return errors.Join(c.Watch(apps), mgr.Add(c))
}

// A panic is found even in an unmanaged controller, and two faults that cause it make one finding.
// The test is not parallel, because all managers of the process would see the panic.
func TestPanicOfUnmanagedController(t *testing.T) {
	scenario := newAppScenario(addPanickingController)
	// This leaves two faults: the HTTP errors 429 and 500 for the first write.
	scenario.Skip = []string{"* in step", "* #2", "process", "leader", "timeout", "conflict"}

	result := mustExplore(t, scenario, options{})

	wantFindings(t, result, 1)
	wantPrefix(t, "problem", result.findings[0].problem.text, "a reconcile panics")
	expect.Equal(t, "further plans with the same problem", len(result.findings[0].same), 1)
}

// After the deadline, plans (runs with one fault each) are only counted.
func TestNoTimeLeft(t *testing.T) {
	t.Parallel()

	result := mustExplore(t, newAppScenario(childThenReady), options{deadline: time.Now()})

	expect.Equal(t, "plans tried", result.plans, 0)
	if result.untried == 0 {
		t.Error("got no untried plans, want some")
	}
}

// An entry of Ignore must begin with a resource or with a dot. The last one here does neither.
func TestIgnoreOfNoResource(t *testing.T) {
	t.Parallel()
	scenario := newAppScenario(childThenReady)
	scenario.Ignore = []string{"secrets: .data", "*.apps", "status.message"}

	_, err := explore(t.Context(), server(t), scenario, options{say: silent})

	wantPrefix(t, "error", fmt.Sprint(err), `"status.message" in Ignore`)
}

// Progress is printed every ten seconds, with an estimate of the remaining time.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		printer := newProgress(func(line string) { lines = append(lines, line) }, 100)

		for tried := 1; tried < 10; tried++ {
			time.Sleep(2 * time.Second)
			printer.tried(&report{plans: tried})
		}

		want := []string{"trying 100 plans", "5 of 100 plans, 0 problems, about 3m10s left"}
		expect.Equal(t, "output", lines, want)
	})
}

// A finding includes the lines to paste into a Scenario in order to accept it.
func TestLinesToCopy(t *testing.T) {
	changedField := place{object: "pods a/b-*", field: ".spec.x[y]"}
	found := finding{
		plan:    plan{fault: restarted, place: "controllers in step 1"},
		problem: &problem{changes: []change{{place: changedField}}},
	}

	text := found.describe("Test")

	expect.Contains(t, "finding", text, `Ignore: []string{"pods a/b-*: .spec.x[y]"},`)
	expect.Contains(t, "finding", text, `Skip: []string{"restart: controllers in step 1"},`)
}

// pollingRun returns the record of a run with three distinct writes: ten patches of the pod "idle"
// that change nothing, ten of "web" that differ only in a timestamp, and a last one of "web".
func pollingRun(t *testing.T) *run {
	recorded := newTraffic(plan{})
	recorded.beginStep(1)
	recorded.received("pods", []byte(`{"resourceVersion":"5"}`))
	patch := func(name string, newVersion int, phase string) {
		const process, optimisticLock = 1, false
		const response = `{"kind":"Pod","metadata":{"resourceVersion":"%d"},"status":{"phase":%q}}`
		request := target{verb: "patch", resource: "pods", name: name}
		sent, _ := recorded.begin(t.Context(), request, process, optimisticLock)
		recorded.end(sent, http.StatusOK, "", fmt.Appendf(nil, response, newVersion, phase))
	}

	for i := range 10 {
		patch("idle", 5, "")
		patch("web", 6+i, fmt.Sprintf("checked at 2026-01-01T00:00:0%dZ", i))
	}
	patch("web", 20, "done")
	return &run{exploration: &exploration{}, traffic: recorded}
}

// Repeated writes get faults only once, and writes that change nothing are tried last.
func TestOrderOfPlans(t *testing.T) {
	const faultsPerWrite = 7
	const plansForWeb, plansForIdle = 2 * faultsPerWrite, 2
	recorded := pollingRun(t)

	all, _ := Scenario{}.choose(plansFor(recorded, recorded))

	if want := plansForWeb + plansForIdle; len(all) != want {
		t.Fatalf("got %d plans, want %d: %q", len(all), want, all)
	}
	expect.Equal(t, "first plans", all[:2], []plan{
		{fault: endsAfter, place: "patch pods web #1 of step 1"},
		{fault: endsAfter, place: "patch pods web #11 of step 1"},
	})
	expect.Equal(t, "plan after those for web", all[plansForWeb].place, "patch pods idle #1 of step 1")

	// A limit drops the plans for "idle" first.
	for _, limit := range []int{plansForWeb, plansForWeb + 1} {
		chosen, _ := Scenario{Plans: limit}.choose(plansFor(recorded, recorded))
		if len(chosen) != limit {
			t.Fatalf("got %d plans, want %d: %q", len(chosen), limit, chosen)
		}
		expect.Equal(t, fmt.Sprint("plans with the limit ", limit), chosen[:plansForWeb], all[:plansForWeb])
	}

	skippedByEntry := map[string]int{
		all[0].String():  1,
		"leader changes": 3,              // one for each distinct write
		"* web #1":       faultsPerWrite, // but not #11
		"lead":           0,              // not a whole word
	}
	for entry, want := range skippedByEntry {
		chosen, skipped := Scenario{Skip: []string{entry}}.choose(plansFor(recorded, recorded))
		expect.Equal(t, "plans skipped by "+entry, skipped, want)
		expect.Equal(t, "plans left by "+entry, len(chosen), len(all)-want)
	}
}

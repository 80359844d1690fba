// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
)

func TestExternalSystem(t *testing.T) {
	t.Parallel()
	var disks atomic.Int32
	s := scenarioOf(requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if app.Status.Phase == "" {
			disks.Add(1)
		}
		return 0, setPhase(ctx, c, app, "Ready")
	}))
	s.Reset = func() { disks.Store(0) }
	s.Check = func(context.Context, client.Client) error {
		if n := disks.Load(); n != 1 {
			return fmt.Errorf("%d disks", n)
		}
		return nil
	}
	r, err := explore(t.Context(), server(t), s, options{only: serverError + firstStatus, say: silent})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.findings) != 1 || r.findings[0].problem.text != "Check failed: 2 disks" {
		t.Error(r.summary())
	}
}

// TestPanicOfUnmanagedController also checks that the errors of two faults make one finding. It is not parallel,
// because all managers of the process would see the controller and its panic.
func TestPanicOfUnmanagedController(t *testing.T) {
	s := scenarioOf(func(mgr ctrl.Manager) error {
		panics := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			app := &App{}
			if err := errors.Join(mgr.GetClient().Get(ctx, req.NamespacedName, app), setPhase(ctx, mgr.GetClient(), app, "Ready")); err != nil && ctx.Err() == nil {
				panic(err)
			}
			return reconcile.Result{}, nil
		})
		c, err := controller.NewUnmanaged("unmanaged", controller.Options{Reconciler: panics, SkipNameValidation: new(true)})
		if err != nil {
			return err
		}
		return errors.Join(c.Watch(source.Kind(mgr.GetCache(), &App{}, &handler.TypedEnqueueRequestForObject[*App]{})), mgr.Add(c))
	})
	s.Skip = []string{"* in step", "* #2", "process", "leader", "timeout", "conflict"} // all but 429 and 500
	r, err := explore(t.Context(), server(t), s, options{say: silent})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.findings) != 1 || len(r.findings[0].same) != 1 || !strings.HasPrefix(r.findings[0].problem.text, "a reconcile panics") {
		t.Error(r.summary())
	}
}

func TestNoTimeLeft(t *testing.T) {
	t.Parallel()
	r, err := explore(t.Context(), server(t), scenarioOf(childThenReady), options{deadline: time.Now(), say: silent})
	if err != nil || r.plans > 0 || r.untried == 0 {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestIgnoreOfNoResource(t *testing.T) {
	t.Parallel()
	s := scenarioOf(childThenReady)
	s.Ignore = []string{"secrets: .data", "*.apps", "status.message"}
	if _, err := explore(t.Context(), server(t), s, options{say: silent}); err == nil || !strings.HasPrefix(err.Error(), `"status.message" in Ignore`) {
		t.Errorf("got %v", err)
	}
}

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		p := newProgress(func(line string) { got = append(got, line) }, 100)
		for r := (&report{plans: 1}); r.plans < 10; r.plans++ {
			time.Sleep(2 * time.Second) // a plan, in the time of synctest
			p.tried(r)
		}
		if want := []string{"trying 100 plans", "5 of 100 plans, 0 problems, about 3m10s left"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestLinesToCopy(t *testing.T) {
	f := finding{plan: plan{restarted, "controllers in step 1"}, problem: &problem{changes: []change{{place: place{"pods a/b-*", ".spec.x[y]"}}}}}
	for _, want := range []string{`Ignore: []string{"pods a/b-*: .spec.x[y]"},`, `Skip: []string{"restart: controllers in step 1"},`} {
		if got := f.describe("Test"); !strings.Contains(got, want) {
			t.Errorf("%s is not in\n%s", want, got)
		}
	}
}

func TestOrderOfPlans(t *testing.T) {
	r := &run{exploration: &exploration{}, traffic: newTraffic(plan{})}
	r.traffic.beginStep(1)
	r.traffic.received("pods", []byte(`{"resourceVersion":"5"}`))
	write := func(name string, version int, phase string) {
		sent, _ := r.traffic.begin(t.Context(), target{verb: "patch", resource: "pods", name: name}, 1, false)
		r.traffic.end(sent, 200, "", fmt.Appendf(nil, `{"kind":"Pod","metadata":{"resourceVersion":"%d"},"status":{"phase":%q}}`, version, phase))
	}
	for i := range 10 {
		write("idle", 5, "")
		write("web", 6+i, fmt.Sprintf("checked at 2026-01-01T00:00:0%dZ", i))
	}
	write("web", 20, "done")
	all, _ := Scenario{}.choose(plansFor(r, r))
	want := []plan{{endsAfter, "patch pods web #1 of step 1"}, {endsAfter, "patch pods web #11 of step 1"}}
	if len(all) != 2*7+2 || !slices.Equal(all[:2], want) || all[14].place != "patch pods idle #1 of step 1" {
		t.Fatalf("the plans are %q", all)
	}
	for _, limit := range []int{14, 15} {
		if got, _ := (Scenario{Plans: limit}).choose(plansFor(r, r)); len(got) != limit || !slices.Equal(got[:14], all[:14]) {
			t.Errorf("%d plans are %q", limit, got)
		}
	}
	for skip, want := range map[string]int{all[0].String(): 1, "leader changes": 3, "* web #1": 7, "lead": 0} {
		if got, skipped := (Scenario{Skip: []string{skip}}).choose(plansFor(r, r)); skipped != want || len(got) != len(all)-want {
			t.Errorf("%q skips %d plans and leaves %d, want %d skipped", skip, skipped, len(got), want)
		}
	}
}

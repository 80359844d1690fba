// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"strings"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// firstStatusUpdate is the first write of the status in a newAppScenario. Appended to a fault such
// as serverError, it names a plan.
const firstStatusUpdate = " update apps.example.com/status default/one #1"

// newAppScenario returns a scenario whose first step creates the red App "one".
func newAppScenario(setup func(ctrl.Manager) error, laterSteps ...Step) Scenario {
	return Scenario{
		Options: ctrl.Options{Scheme: scheme},
		Setup:   setup,
		Steps:   append([]Step{create("one", "red")}, laterSteps...),
		Settle:  settle,
	}
}

// An appReconciler reconciles an App that exists.
type appReconciler func(context.Context, client.Client, *App) (requeueAfter time.Duration, err error)

// onSpecChange returns the Setup of a controller that ignores updates unless they change the spec.
func onSpecChange(reconcileApp appReconciler) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			app := &App{}
			if err := mgr.GetClient().Get(ctx, req.NamespacedName, app); err != nil {
				return reconcile.Result{}, client.IgnoreNotFound(err)
			}
			requeueAfter, err := reconcileApp(ctx, mgr.GetClient(), app)
			return reconcile.Result{RequeueAfter: requeueAfter}, err
		})
		return specsOnly(mgr).Complete(reconciler)
	}
}

// specsOnly begins a controller for Apps that ignores updates of the status and metadata.
func specsOnly(mgr ctrl.Manager) *builder.Builder {
	return appsOnly(mgr).WithEventFilter(predicate.GenerationChangedPredicate{})
}

// mustExplore explores a scenario silently. It takes a server, so a test may call it only once.
func mustExplore(t *testing.T, scenario Scenario, opts options) *report {
	t.Helper()
	opts.say = silent
	result, err := explore(t.Context(), server(t), scenario, opts)
	harness.Must(t, err)
	return result
}

// wantFindings ends the test unless exactly this many bugs were found.
func wantFindings(t *testing.T, result *report, want int) {
	t.Helper()
	if got := len(result.findings); got != want {
		t.Fatalf("got %d findings, want %d: %s\n%s", got, want, result.summary(), describeFindings(t, result))
	}
}

// describeFindings returns the text that a user would see for the findings.
func describeFindings(t *testing.T, result *report) (text string) {
	for _, found := range result.findings {
		text += found.describe(t.Name())
	}
	return text
}

// wantOneHint checks that there is exactly one hint, and that it begins with prefix.
func wantOneHint(t *testing.T, hints []string, prefix string) {
	t.Helper()
	if len(hints) != 1 {
		t.Fatalf("got the hints %q, want one that begins with %q", hints, prefix)
	}
	wantPrefix(t, "hint", hints[0], prefix)
}

func wantPrefix(t *testing.T, what, got, prefix string) {
	t.Helper()
	if !strings.HasPrefix(got, prefix) {
		t.Errorf("%s: got %q, want it to begin with %q", what, got, prefix)
	}
}

// wantInOrder checks that text contains the parts, one after another.
func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		_, rest, found = strings.Cut(rest, part)
		if !found {
			t.Fatalf("%q is missing or out of order in:\n%s", part, text)
		}
	}
}

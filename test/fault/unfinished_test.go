// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"slices"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// changingStatus returns the Setup of a controller that calls change once per reconcile. Its own
// status writes trigger no further reconcile.
func changingStatus(change func(*AppStatus)) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		r := reconcile.AsReconciler(mgr.GetClient(), statusChanger{mgr: mgr, change: change})
		return ctrl.NewControllerManagedBy(mgr).For(&App{}, builder.IgnoreOwnStatus).Complete(r)
	}
}

type statusChanger struct {
	mgr    ctrl.Manager
	change func(*AppStatus)
}

func (c statusChanger) Reconcile(ctx context.Context, app *App) (reconcile.Result, error) {
	c.change(&app.Status)
	return reconcile.Result{}, keep.SaveStatus(ctx, c.mgr.GetClient(), app)
}

// If extra reconciles advance a status, the controller had stopped halfway through its work. The
// report has a hint that names the field, and prefers the phase if several fields change.
func TestHintAboutStatusThatMovesOn(t *testing.T) {
	t.Parallel()
	next := map[string]string{"": "Pending", "Pending": "Running", "Running": "Done", "Done": "Done"}
	advancePhase := func(status *AppStatus) {
		status.Child = status.Phase // a second changing field, which sorts first
		status.Phase = next[status.Phase]
	}
	advanceColor := func(status *AppStatus) { status.Color = next[status.Color] }
	writeTime := func(status *AppStatus) {
		status.Phase, status.Message = "Done", time.Now().Format(time.RFC3339Nano)
	}
	// Try only a 429 and the repeated reconciles. A restart would advance the phase too, which
	// would be a finding.
	skippedFaults := slices.DeleteFunc(slices.Concat(writeFaults, stepFaults), func(fault string) bool {
		return fault == tooMany || fault == repeated
	})

	tests := map[string]struct {
		change     func(*AppStatus)
		laterSteps []Step
		ignore     []string
		wantField  string // empty if there must be no hint
	}{
		"phase":           {change: advancePhase, wantField: ".status.phase"},
		"in a first step": {change: advancePhase, laterSteps: []Step{remove("one")}, wantField: ".status.phase"},
		"another field":   {change: advanceColor, wantField: ".status.color"},
		"ignored":         {change: advancePhase, ignore: []string{".status"}},
		"time":            {change: writeTime},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario := newAppScenario(changingStatus(tc.change), tc.laterSteps...)
			scenario.Ignore = tc.ignore
			scenario.Plans = 1 // The repeated reconciles are tried in addition.

			result := mustExplore(t, scenario, options{skip: skippedFaults})

			wantFindings(t, result, 0)
			expect.Equal(t, "plans tried", result.plans, 2)
			if tc.wantField == "" {
				expect.Equal(t, "hints", result.hints, nil)
			} else {
				want := "an extra reconcile changed apps.example.com default/one: " + tc.wantField + ";"
				wantOneHint(t, result.hints, want)
			}
		})
	}
}

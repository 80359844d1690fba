// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// changingStatus changes the status once in each reconcile, and ignores that write.
func changingStatus(change func(*AppStatus)) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		r := reconcile.AsReconciler(mgr.GetClient(), statusChanger{mgr, change})
		return ctrl.NewControllerManagedBy(mgr).For(&App{}, builder.IgnoreOwnStatus).Complete(r)
	}
}

type statusChanger struct {
	mgr    ctrl.Manager
	change func(*AppStatus)
}

func (s statusChanger) Reconcile(ctx context.Context, app *App) (reconcile.Result, error) {
	s.change(&app.Status)
	return reconcile.Result{}, keep.SaveStatus(ctx, s.mgr.GetClient(), app)
}

func TestHintAboutStatusThatMovesOn(t *testing.T) {
	t.Parallel()
	next := map[string]string{"": "Pending", "Pending": "Running", "Running": "Done", "Done": "Done"}
	phases := func(s *AppStatus) { s.Phase, s.Child = next[s.Phase], s.Phase }
	for name, c := range map[string]struct {
		change func(*AppStatus)
		more   []Step
		ignore []string
		field  string
	}{
		"phase":           {change: phases, field: ".status.phase"},
		"in a first step": {change: phases, more: []Step{remove("one")}, field: ".status.phase"},
		"another field":   {change: func(s *AppStatus) { s.Color = next[s.Color] }, field: ".status.color"},
		"ignored":         {change: phases, ignore: []string{".status"}},
		"time":            {change: func(s *AppStatus) { s.Phase, s.Message = "Done", time.Now().Format(time.RFC3339Nano) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := scenarioOf(changingStatus(c.change), c.more...)
			s.Plans, s.Ignore = 1, c.ignore
			// A restart would move the phase on too, and that is a finding.
			others := slices.DeleteFunc(slices.Concat(writeFaults, stepFaults), func(f string) bool { return f == tooMany || f == repeated })
			r, err := explore(t.Context(), server(t), s, options{say: silent, skip: others})
			harness.Must(t, err)
			want := "an extra reconcile changed apps.example.com default/one: " + c.field + ";"
			isRight := c.field == "" && len(r.hints) == 0 || len(r.hints) == 1 && strings.HasPrefix(r.hints[0], want)
			if !isRight || len(r.findings) > 0 || r.plans != 2 {
				t.Error(r.summary())
			}
		})
	}
}

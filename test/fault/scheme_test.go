// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// The last step ends the errors, so without this check the test of a controller that does nothing would pass.
func TestTypeThatTheSchemeLacks(t *testing.T) {
	t.Parallel()
	s := scenarioOf(func(mgr ctrl.Manager) error {
		return forApps(mgr, func(ctx context.Context, c client.Client, _ *App) error { return c.List(ctx, &batchv1.JobList{}) })
	})
	s.Steps, s.Plans = []Step{create("a", "red"), remove("a")}, 1
	if _, err := explore(t.Context(), server(t), s, options{say: silent}); err == nil || !strings.Contains(err.Error(), "Options.Scheme") {
		t.Errorf("got %v, want the advice to add the type", err)
	}
}

func TestReconcilerWithoutItsScheme(t *testing.T) {
	t.Parallel()
	s := scenarioOf(func(mgr ctrl.Manager) error {
		return forApps(mgr, func(_ context.Context, _ client.Client, app *App) error {
			return ctrl.SetControllerReference(app, &batchv1.Job{ObjectMeta: ctrl.ObjectMeta{Namespace: app.Namespace}}, nil)
		})
	})
	s.Steps, s.Plans = []Step{create("a", "red"), remove("a")}, 1

	const want = "Scheme: mgr.GetScheme()"
	if _, err := explore(t.Context(), server(t), s, options{say: silent}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A mistake with the scheme makes every reconcile fail. If the last step deletes the object, the
// errors stop and all runs end alike, so Explore must recognize these mistakes by themselves.

// exploreCreateAndDelete returns the error of a scenario that creates and deletes an App.
func exploreCreateAndDelete(t *testing.T, reconcile func(context.Context, client.Client, *App) error) error {
	setup := func(mgr ctrl.Manager) error { return forApps(mgr, reconcile) }
	scenario := newAppScenario(setup, remove("one"))
	scenario.Plans = 1

	_, err := explore(t.Context(), server(t), scenario, options{say: silent})
	return err
}

func TestTypeThatTheSchemeLacks(t *testing.T) {
	t.Parallel()
	listsJobs := func(ctx context.Context, c client.Client, _ *App) error {
		return c.List(ctx, &batchv1.JobList{}) // The scheme has only Apps and core types.
	}

	err := exploreCreateAndDelete(t, listsJobs)

	expect.Contains(t, "advice in the error", fmt.Sprint(err), "Options.Scheme")
}

func TestReconcilerWithoutItsScheme(t *testing.T) {
	t.Parallel()
	passesNilScheme := func(_ context.Context, _ client.Client, app *App) error {
		job := &batchv1.Job{ObjectMeta: ctrl.ObjectMeta{Namespace: app.Namespace}}
		return ctrl.SetControllerReference(app, job, nil)
	}

	err := exploreCreateAndDelete(t, passesNilScheme)

	expect.Contains(t, "advice in the error", fmt.Sprint(err), "Scheme: mgr.GetScheme()")
}

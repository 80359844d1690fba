// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// People copy the first example in doc.go, so it must fail for a reconciler that does nothing.
// Its third step, hasChild, ensures that. Here the child is a ConfigMap.
func TestFirstExampleNeedsAWorkingReconciler(t *testing.T) {
	t.Parallel()
	app := newApp("one", "red")
	hasChild := func(ctx context.Context, c client.Client) error {
		return c.Get(ctx, client.ObjectKeyFromObject(app), &corev1.ConfigMap{})
	}
	env := server(t)
	exploreExample := func(reconcile func(context.Context, client.Client, *App) error) error {
		_, err := explore(t.Context(), env, Scenario{
			Options: ctrl.Options{Scheme: scheme},
			Setup:   func(mgr ctrl.Manager) error { return forApps(mgr, reconcile) },
			Steps:   []Step{Create(app), Patch(app, `{"spec":{"color":"blue"}}`), hasChild, Delete(app)},
			Settle:  settle,
			Skip:    []string{"*"}, // Inject no faults.
		}, options{say: silent})
		return err
	}

	err := exploreExample(func(ctx context.Context, c client.Client, app *App) error {
		return ensureChild(ctx, c, app, app.Name)
	})
	expect.ErrorIs(t, "working reconciler", err, nil)

	err = exploreExample(func(context.Context, client.Client, *App) error {
		return errors.New(diskIsFull)
	})
	expect.Contains(t, "reconciler that always fails", fmt.Sprint(err), "step 3 fails")
}

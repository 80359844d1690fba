// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// The steps are those of the first example in doc.go, for an App whose child is a ConfigMap.
func TestFirstExampleNeedsAWorkingReconciler(t *testing.T) {
	t.Parallel()
	app := newApp("one", "red")
	hasChild := func(ctx context.Context, c client.Client) error {
		return c.Get(ctx, client.ObjectKeyFromObject(app), &corev1.ConfigMap{})
	}
	env := server(t)
	try := func(do func(context.Context, client.Client, *App) error) error {
		_, err := explore(t.Context(), env, Scenario{
			Options: ctrl.Options{Scheme: scheme},
			Setup:   func(mgr ctrl.Manager) error { return forApps(mgr, do) },
			Steps:   []Step{Create(app), Patch(app, `{"spec":{"color":"blue"}}`), hasChild, Delete(app)},
			Settle:  settle,
			Skip:    []string{"*"}, // the runs without a fault show it
		}, options{say: silent})
		return err
	}

	if err := try(func(ctx context.Context, c client.Client, app *App) error { return ensureChild(ctx, c, app, app.Name) }); err != nil {
		t.Errorf("a working reconciler: got %v, want no error", err)
	}

	const want = "step 3 fails"
	err := try(func(context.Context, client.Client, *App) error { return errors.New(diskIsFull) })
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a reconciler that always fails: got %v, want %q", err, want)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// events are bugs that show when events are late, joined or not seen at all.
var events = []specimen{
	{
		// The child of a deleted App still has the name, and goes a moment later.
		name:  "child of a former App taken for the own",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			do := func(ctx context.Context, c client.Client, app *App) error {
				if err := c.Create(ctx, newChild(app, app.Name)); client.IgnoreAlreadyExists(err) != nil {
					return err
				}
				return setPhase(ctx, c, app, "Ready")
			}
			return appsOnly(mgr).Complete(skipDeleted(mgr, do))
		},
		right: childThenReady,
	},
	{
		// There is no event for what was deleted while nobody watched.
		name:  "bucket deleted only if the deletion is seen",
		steps: []Step{create("one", "red"), remove("one")},
		wrong: func(mgr ctrl.Manager) error {
			c := mgr.GetClient()
			return appsOnly(mgr).Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				err := c.Get(ctx, req.NamespacedName, &App{})
				if apierrors.IsNotFound(err) {
					return reconcile.Result{}, client.IgnoreNotFound(c.Delete(ctx, bucket(req.Name)))
				}
				if err == nil {
					err = client.IgnoreAlreadyExists(c.Create(ctx, bucket(req.Name)))
				}
				return reconcile.Result{}, err
			}))
		},
		right: func(mgr ctrl.Manager) error { return withBucket(mgr, false) },
	},
	{
		// After a restart whatever is there counts as the last color.
		name:  "change missed while the operator was away",
		steps: []Step{create("one", "red"), paint("one", "blue")},
		wrong: func(mgr ctrl.Manager) error {
			last := map[string]string{}
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				err := c.Get(ctx, client.ObjectKeyFromObject(app), &corev1.ConfigMap{})
				if err == nil && (last[app.Name] == "" || last[app.Name] == app.Spec.Color) {
					last[app.Name] = app.Spec.Color
					return nil
				}
				if err := ensureChild(ctx, c, app, app.Name); err != nil {
					return err
				}
				last[app.Name] = app.Spec.Color
				return nil
			})
		},
		right: childThenReady,
	},
	{
		// A new App of the same name counts as the old one.
		name:  "second App of a name left alone",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			done := map[string]bool{}
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				if done[app.Name] {
					return nil
				}
				if err := ensureChild(ctx, c, app, app.Name); err != nil {
					return err
				}
				if err := setPhase(ctx, c, app, "Ready"); err != nil {
					return err
				}
				done[app.Name] = true
				return nil
			})
		},
		right: childThenReady,
	},
	{
		// Nothing tells the controller of the settings when they come.
		name: "final decision on a stale read",
		steps: []Step{func(ctx context.Context, c client.Client) error {
			settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "settings"}}
			if err := c.Create(ctx, settings); err != nil {
				return err
			}
			time.Sleep(settle) // without a fault, the cache must get the settings first, or that run would show the bug too
			return create("one", "red")(ctx, c)
		}},
		wrong: func(mgr ctrl.Manager) error { return needSettings(mgr, true) },
		right: func(mgr ctrl.Manager) error { return needSettings(mgr, false) },
	},
}

// needSettings makes an App ready if there is a ConfigMap with settings.
func needSettings(mgr ctrl.Manager, giveUp bool) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if app.Status.Phase == "" {
			if err := setPhase(ctx, c, app, "Starting"); err != nil {
				return err
			}
		}
		err := c.Get(ctx, client.ObjectKey{Namespace: app.Namespace, Name: "settings"}, &corev1.ConfigMap{})
		switch {
		case app.Status.Phase != "Starting":
			return nil
		case apierrors.IsNotFound(err) && giveUp:
			return setPhase(ctx, c, app, "Failed")
		case err != nil:
			return err
		}
		return setPhase(ctx, c, app, "Ready")
	})
}

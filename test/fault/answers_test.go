// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
)

// answers are bugs that show when a write fails, or seems to.
var answers = []specimen{
	{
		name:  "create refused for ever after its answer was lost",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				if app.Status.Phase == "Ready" {
					return nil
				}
				if err := c.Create(ctx, newChild(app, app.Name)); err != nil {
					return err
				}
				return setPhase(ctx, c, app, "Ready")
			})
		},
		right: childThenReady,
	},
	{
		// The error of the second child is only logged.
		name:  "error swallowed after a partial write",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				if app.Status.Phase == "Ready" {
					return nil
				}
				if err := ensureChild(ctx, c, app, app.Name+"-server"); err != nil {
					return err
				}
				if err := ensureChild(ctx, c, app, app.Name+"-monitor"); err != nil {
					log.FromContext(ctx).Error(err, "No monitor")
				}
				return setPhase(ctx, c, app, "Ready")
			})
		},
		right: func(mgr ctrl.Manager) error {
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				for _, name := range []string{app.Name + "-server", app.Name + "-monitor"} {
					if err := ensureChild(ctx, c, app, name); err != nil {
						return err
					}
				}
				return setPhase(ctx, c, app, "Ready")
			})
		},
	},
	{
		// "Somebody else has changed it, so there will be an event": a predicate drops it.
		name:  "conflict taken for somebody else's turn",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			do := func(ctx context.Context, c client.Client, app *App) error {
				if err := ensureChild(ctx, c, app, app.Name); err != nil {
					return err
				}
				if err := setPhase(ctx, c, app, "Ready"); !apierrors.IsConflict(err) {
					return err
				}
				return nil
			}
			return specsOnly(mgr).Complete(skipDeleted(mgr, do))
		},
		right: func(mgr ctrl.Manager) error {
			do := func(ctx context.Context, c client.Client, app *App) error {
				if err := ensureChild(ctx, c, app, app.Name); err != nil {
					return err
				}
				return setPhase(ctx, c, app, "Ready")
			}
			return specsOnly(mgr).Complete(skipDeleted(mgr, do))
		},
	},
	{
		// Each attempt has a name of its own.
		name:  "timeout taken for a failure",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				var all corev1.ConfigMapList
				if err := c.List(ctx, &all, client.InNamespace(app.Namespace)); err != nil {
					return err
				}
				for i := range all.Items {
					if metav1.IsControlledBy(&all.Items[i], app) {
						return setPhase(ctx, c, app, "Ready")
					}
				}
				return retry.OnError(retry.DefaultRetry, apierrors.IsTimeout, func() error {
					child := newChild(app, "")
					child.GenerateName = app.Name + "-"
					return c.Create(ctx, child)
				})
			})
		},
		right: childThenReady,
	},
	{
		// The second attempt finds nothing left to do.
		name:  "work remembered as done before it is",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error {
			done := map[types.UID]bool{}
			return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
				if done[app.UID] {
					return nil
				}
				done[app.UID] = true
				if err := ensureChild(ctx, c, app, app.Name); err != nil {
					return err
				}
				return setPhase(ctx, c, app, "Ready")
			})
		},
		right: childThenReady,
	},
	{
		name:  "old error kept in the status",
		steps: []Step{create("one", "red")},
		wrong: func(mgr ctrl.Manager) error { return reportErrors(mgr, false) },
		right: func(mgr ctrl.Manager) error { return reportErrors(mgr, true) },
	},
}

// reportErrors has a child for each App, and writes errors into the status.
func reportErrors(mgr ctrl.Manager, clears bool) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if err := ensureChild(ctx, c, app, app.Name); err != nil {
			return errors.Join(err, setMessage(ctx, c, app, err.Error()))
		}
		if clears {
			if err := setMessage(ctx, c, app, ""); err != nil {
				return err
			}
		}
		return setPhase(ctx, c, app, "Ready")
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// slowStart delays a controller's start by taking its time over each object of the initial list.
var slowStart = predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool {
	if e.IsInInitialList {
		time.Sleep(5 * settle)
	}
	return true
}}

// randomStamps has a bug that only a second reconcile shows.
func randomStamps(mgr ctrl.Manager) reconcile.Reconciler {
	return skipDeleted(mgr, func(ctx context.Context, c client.Client, app *App) error {
		return applyStamp(ctx, c, app, rand.Text())
	})
}

// After a restart, the objects look right until the first reconcile. A controller that is slow to
// start, as on a busy machine, must not pass for that reason.
func TestRestartWaitsForTheFirstReconcile(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]func(ctrl.Manager) error{
		"the usual key": func(mgr ctrl.Manager) error {
			return specsOnly(mgr).WithEventFilter(slowStart).Complete(randomStamps(mgr))
		},
		"a key of another type": func(mgr ctrl.Manager) error {
			toKey := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, app client.Object) []client.ObjectKey {
				return []client.ObjectKey{client.ObjectKeyFromObject(app)}
			})
			byKey := func(ctx context.Context, key client.ObjectKey) (reconcile.Result, error) {
				return randomStamps(mgr).Reconcile(ctx, reconcile.Request{NamespacedName: key})
			}
			return builder.TypedControllerManagedBy[client.ObjectKey](mgr).Named("typed").
				Watches(&App{}, toKey, builder.WithPredicates(predicate.GenerationChangedPredicate{}, slowStart)).
				Complete(reconcile.TypedFunc[client.ObjectKey](byKey))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := mustExplore(t, newAppScenario(setup), options{only: "restart: controllers in step 1"})

			expect.Contains(t, "findings", describeFindings(t, result), stampField)
		})
	}
}

var doNothing = reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
	return reconcile.Result{}, nil
})

// A controller whose CRD is missing may never start, so it must not keep a step from ending.
func TestStepEndsWhileAControllerWaitsForItsCRD(t *testing.T) {
	t.Parallel()
	scenario := newAppScenario(func(mgr ctrl.Manager) error {
		missing := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "missing.example.com/v1", "kind": "Gizmo"}}
		if err := ctrl.NewControllerManagedBy(mgr).For(missing).Complete(doNothing); err != nil {
			return err
		}
		return stamps(func() string { return "constant" }, 0)(mgr)
	})

	wantFindings(t, mustExplore(t, scenario, options{only: "restart: controllers in step 1"}), 0)
}

// A gate is a source without events, which syncs once its condition holds.
type gate struct {
	source.Func
	isOpen wait.ConditionWithContextFunc
}

func (g gate) WaitForSync(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, minQuiet, true, g.isOpen)
}

// gatedController adds a controller whose source can't sync while the App "one" has this color.
// A missing App has no color.
func gatedController(mgr ctrl.Manager, closedBy string) error {
	gated := gate{
		Func: func(context.Context, queue) error { return nil },
		isOpen: func(ctx context.Context) (bool, error) {
			var app App
			err := mgr.GetClient().Get(ctx, client.ObjectKey{Namespace: "default", Name: "one"}, &app)
			return app.Spec.Color != closedBy, client.IgnoreNotFound(err)
		},
	}
	return ctrl.NewControllerManagedBy(mgr).Named("gated").WatchesRawSource(gated).Complete(doNothing)
}

// A source may depend on the steps, as when one of them grants or revokes a role. A controller
// that can't start for that reason must not fail the scenario, even if its manager slowly exits.
func TestStepEndsWhileASourceCannotSync(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		closedBy              string
		syncTimeout, shutdown time.Duration
	}{
		"before the first step":              {},
		"after a restart":                    {closedBy: "red"},
		"after a restart, until it gives up": {closedBy: "red", syncTimeout: maxRestart / 2, shutdown: 5 * settle},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			slowShutdown := manager.RunnableFunc(func(ctx context.Context) error {
				<-ctx.Done()
				time.Sleep(c.shutdown)
				return nil
			})
			scenario := newAppScenario(func(mgr ctrl.Manager) error {
				constantStamps := stamps(func() string { return "constant" }, 0)
				return errors.Join(mgr.Add(slowShutdown), gatedController(mgr, c.closedBy), constantStamps(mgr))
			}, paint("one", "blue"))
			scenario.Options.Controller.CacheSyncTimeout = c.syncTimeout

			result := mustExplore(t, scenario, options{only: "restart: controllers in step 1"})

			wantFindings(t, result, 0)
			expect.Equal(t, "finished plans", result.plans, 1)
		})
	}
}

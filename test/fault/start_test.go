// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// After a restart, the objects look right until the first reconcile. A controller that is slow to
// start, as on a busy machine, must not pass for that reason.
func TestRestartWaitsForTheFirstReconcile(t *testing.T) {
	t.Parallel()
	slowStart := predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool {
		if e.IsInInitialList {
			time.Sleep(5 * settle)
		}
		return true
	}}
	scenario := newAppScenario(func(mgr ctrl.Manager) error {
		return specsOnly(mgr).WithEventFilter(slowStart).Complete(skipDeleted(mgr, func(ctx context.Context, c client.Client, app *App) error {
			return applyStamp(ctx, c, app, rand.Text())
		}))
	})

	result := mustExplore(t, scenario, options{only: "restart: controllers in step 1"})

	expect.Contains(t, "findings", describeFindings(t, result), stampField)
}

// A controller whose CRD is missing may never start, so it must not keep a step from ending.
func TestStepEndsWhileAControllerWaitsForItsCRD(t *testing.T) {
	t.Parallel()
	scenario := newAppScenario(func(mgr ctrl.Manager) error {
		missing := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "missing.example.com/v1", "kind": "Gizmo"}}
		idle := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
		if err := ctrl.NewControllerManagedBy(mgr).For(missing).Complete(idle); err != nil {
			return err
		}
		return stamps(func() string { return "constant" }, 0)(mgr)
	})

	wantFindings(t, mustExplore(t, scenario, options{only: "restart: controllers in step 1"}), 0)
}

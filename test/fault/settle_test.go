// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// On a busy machine, a controller can seem idle, and then make a call while Explore is already
// checking the result. A fault in that call must still take effect before the step ends.
func TestFaultWhileTheObjectsAreJudged(t *testing.T) {
	t.Parallel()
	disks := &fakeCloud{}
	createDisk := func(context.Context) (int, error) { return disks.handle(http.MethodPost, "one", ""), nil }
	createWithRetry := func(ctx context.Context, mgr ctrl.Manager) error {
		_, err := Call(ctx, mgr, "create", createDisk)
		if err != nil {
			_, err = Call(ctx, mgr, "create", createDisk)
		}
		return err
	}

	// To hit that moment, the controller does nothing, and the first Check of each run makes the call.
	var newManager atomic.Pointer[ctrl.Manager]
	scenario := newAppScenario(func(mgr ctrl.Manager) error {
		newManager.Store(&mgr)
		return forApps(mgr, func(context.Context, client.Client, *App) error { return nil })
	})
	scenario.Reset = disks.reset
	scenario.Check = func(ctx context.Context, _ client.Client) error {
		if mgr := newManager.Swap(nil); mgr != nil {
			return createWithRetry(ctx, *mgr)
		}
		if disks.created != 1 {
			return fmt.Errorf("%d disks were created", disks.created)
		}
		return nil
	}

	found := firstFinding(t, scenario, "late arrival of create #1 of step 1")

	wantInOrder(t, found, "2 disks were created", "create #1: <== it arrives now")
}

// A step must not end before the controller has done its work, even if the objects already look
// right. Here the work is invisible: Ignore hides the finalizer, and the call changes no object.
func TestStepWaitsForWhatTheObjectsDoNotShow(t *testing.T) {
	t.Parallel()
	var called atomic.Bool
	slowEvents := predicate.NewPredicateFuncs(func(client.Object) bool {
		time.Sleep(8 * minQuiet) // The controller seems idle while the event is on its way.
		return true
	})
	setup := func(mgr ctrl.Manager) error {
		reconciler := skipDeleted(mgr, func(ctx context.Context, c client.Client, app *App) error {
			if app.DeletionTimestamp != nil {
				return nil
			}
			if len(app.Finalizers) == 0 {
				return client.AddFinalizer(ctx, c, nil, app, finalizer)
			}
			_, err := Call(ctx, mgr, "create", func(context.Context) (bool, error) {
				called.Store(true)
				return true, nil
			})
			return err
		})
		return appsOnly(mgr).WithEventFilter(slowEvents).Complete(reconciler)
	}

	scenario := newAppScenario(setup, remove("one"))
	scenario.Ignore = []string{"apps.example.com default/one: .metadata.finalizers"}
	scenario.Settle = 2 * time.Second
	scenario.Reset = func() { called.Store(false) }
	scenario.Check = func(context.Context, client.Client) error {
		if !called.Load() {
			return errors.New("the App was deleted before the call")
		}
		return nil
	}

	// The expired deadline leaves only the runs without a fault. Check must pass in those.
	mustExplore(t, scenario, options{deadline: time.Now()})
}

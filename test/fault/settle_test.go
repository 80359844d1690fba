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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// On a busy machine, the controllers can seem idle and make their call while the objects are judged. Check runs at that moment.
func TestFaultWhileTheObjectsAreJudged(t *testing.T) {
	t.Parallel()
	var starting atomic.Pointer[ctrl.Manager]
	disks := &cloud{}
	create := func(context.Context) (int, error) { return disks.handle(http.MethodPost, "one", ""), nil }
	s := scenarioOf(func(mgr ctrl.Manager) error {
		starting.Store(&mgr)
		return forApps(mgr, func(context.Context, client.Client, *App) error { return nil })
	})
	s.Reset = disks.reset
	s.Check = func(ctx context.Context, _ client.Client) error {
		if mgr := starting.Swap(nil); mgr != nil {
			_, err := Call(ctx, *mgr, "create", create)
			if err != nil {
				_, err = Call(ctx, *mgr, "create", create)
			}
			return err
		}
		if disks.created != 1 {
			return fmt.Errorf("%d disks were created", disks.created)
		}
		return nil
	}
	wantInOrder(t, firstFinding(t, s, "late arrival of create #1 of step 1"), "2 disks were created", "create #1: <== it arrives now")
}

// The objects can look right before the controllers have seen an event: Ignore hides the finalizer, and the call changes no object.
func TestStepWaitsForWhatTheObjectsDoNotShow(t *testing.T) {
	t.Parallel()
	var called atomic.Bool
	slowEvents := predicate.NewPredicateFuncs(func(client.Object) bool {
		time.Sleep(8 * minQuiet) // as on a busy machine: the controllers seem idle while the event is on its way
		return true
	})
	s := scenarioOf(func(mgr ctrl.Manager) error {
		r := skipDeleted(mgr, func(ctx context.Context, c client.Client, app *App) error {
			if app.DeletionTimestamp != nil {
				return nil
			}
			if len(app.Finalizers) == 0 {
				return client.AddFinalizer(ctx, c, nil, app, finalizer)
			}
			_, err := Call(ctx, mgr, "create", func(context.Context) (bool, error) { return called.Swap(true), nil })
			return err
		})
		return appsOnly(mgr).WithEventFilter(slowEvents).Complete(r)
	}, remove("one"))
	s.Ignore, s.Settle = []string{"apps.example.com default/one: .metadata.finalizers"}, 2*time.Second
	s.Reset = func() { called.Store(false) }
	s.Check = func(context.Context, client.Client) error {
		if !called.Load() {
			return errors.New("the App was deleted before the call")
		}
		return nil
	}
	_, err := explore(t.Context(), server(t), s, options{deadline: time.Now(), say: silent})
	harness.Must(t, err)
}

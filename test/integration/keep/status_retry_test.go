// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/workqueue"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/config"
)

// These tests cover what keep.Status does after its work has failed or panicked.

// A controller normally ignores a RequeueAfter that comes with an error. Inside keep.Status, it
// holds for every kind of error. If one lost it, the next reconcile would not come for an hour.
func TestRequeueAfterHoldsAfterAnError(t *testing.T) {
	const noRetryAfter = 0
	workErrs := []error{
		errors.New("failure"),
		keep.Stalled("ChildFailed", "the Job has failed"),
		reconcile.TerminalError(errors.New("failure")),
		apierrors.NewConflict(schema.GroupResource{}, "a", errors.New("outdated")),
		apierrors.NewGenericServerResponse(
			http.StatusTooManyRequests, "get", schema.GroupResource{}, "a", "busy", noRetryAfter, false),
		keep.Waiting("Busy", "busy"),
	}

	// After one reconcile for each error, one has its status rejected, and the last succeeds.
	rejectedRun := len(workErrs) + 1
	lastRun := rejectedRun + 1
	requeueSoon := ctrl.Result{RequeueAfter: 50 * time.Millisecond}

	for _, priorityQueue := range []bool{true, false} {
		t.Run(fmt.Sprint("priority queue ", priorityQueue), func(t *testing.T) {
			f := newFixture(t)
			mgr := f.newManager(ctrl.Options{Controller: config.Controller{UsePriorityQueue: &priorityQueue}})
			var runs atomic.Int32

			f.startWithHourLongBackoff(mgr, func(_ context.Context, site *Site) (ctrl.Result, error) {
				switch run := int(runs.Add(1)); {
				case run < rejectedRun:
					return requeueSoon, workErrs[run-1]
				case run == rejectedRun:
					site.Status.Conditions = append(site.Status.Conditions, metav1.Condition{Type: "WithoutStatus"})
					return requeueSoon, nil
				default:
					return ctrl.Result{}, nil
				}
			})

			f.waitForConditions("Ready=True/Reconciled")
			expect.Equal(t, "reconciles", int(runs.Load()), lastRun)
		})
	}
}

// After a panic, keep.Status writes only the conditions, because the rest of the status may be
// incomplete. It then lets the panic continue.
func TestPanicMakesTheObjectNotReady(t *testing.T) {
	f := newFixture(t)
	runPanickingWork := func(beforePanic func(*Site)) {
		defer func() { expect.Equal(t, "recovered panic", recover(), "nil field") }()
		_ = f.runStatus(func(_ context.Context, site *Site) error {
			beforePanic(site)
			site.Status = SiteStatus{Available: 7} // must never be stored
			panic("nil field")
		})
	}
	noWrite := func(*Site) {}

	// A Site that has no status yet gets the conditions.
	runPanickingWork(noWrite)
	f.wantConditions(reconciling("Retrying"))

	// The next reconcile succeeds, and stores an address.
	f.must(f.runStatus(func(_ context.Context, site *Site) error {
		site.Status.Address = "a.example.com"
		return nil
	}))
	f.wantConditions("Ready=True/Reconciled")

	// The stored fields survive a panic, even if the work has written the Site before.
	runPanickingWork(func(site *Site) { f.patch(site, `{"metadata":{"labels":{"written":"meanwhile"}}}`) })
	f.wantConditions(reconciling("Retrying"))
	expect.Equal(t, "status.address", f.site.Status.Address, "a.example.com")
	expect.Equal(t, "status.available", f.site.Status.Available, 0)

	// A repeated panic writes nothing.
	before := f.site.DeepCopy()
	runPanickingWork(noWrite)
	f.wantUnchanged(before)
}

func TestControllerSurvivesAPanicInTheWork(t *testing.T) {
	f := newFixture(t)
	f.startWithHourLongBackoff(f.newManager(ctrl.Options{}), func(_ context.Context, site *Site) (ctrl.Result, error) {
		if site.Spec.Image == "web:2" {
			panic("nil field")
		}
		return ctrl.Result{}, nil
	})
	f.waitForConditions("Ready=True/Reconciled")

	f.patch(f.site, `{"spec":{"image":"web:2"}}`)
	f.waitForConditions(reconciling("Retrying"))

	f.patch(f.site, `{"spec":{"image":"web:3"}}`)
	f.waitForConditions("Ready=True/Reconciled")
}

// startWithHourLongBackoff starts mgr with a controller that runs work inside keep.Status. Its
// backoff outlasts the test, so only events and RequeueAfter start its reconciles.
func (f *fixture) startWithHourLongBackoff(mgr ctrl.Manager, work syncFunc) {
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](time.Hour, time.Hour)
	f.must(ctrl.NewControllerManagedBy(mgr).
		For(&Site{}, builder.IgnoreOwnStatus).
		WithOptions(controller.Options{RateLimiter: backoff}).
		Complete(statusReconciler(mgr.GetClient(), work)))
	f.start(mgr)
}

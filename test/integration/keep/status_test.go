// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/config"
)

// Each status write starts a reconcile, so a message that differs every time would cause a hot
// loop. keep.Status slows such writes down, but a postponed message must still be written in the
// end.
func TestChangingMessageIsNoLoop(t *testing.T) {
	const immediateWrites = 4 // each further write waits for at least a second
	const firstPostponedRun = immediateWrites + 1
	errorKinds := map[string]func(message string) error{
		"waiting":  func(message string) error { return keep.Waiting("Busy", "%s", message) },
		"error":    errors.New,
		"terminal": func(message string) error { return reconcile.TerminalError(errors.New(message)) },
	}
	for kind, newError := range errorKinds {
		for _, priorityQueue := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, priority queue %t", kind, priorityQueue), func(t *testing.T) {
				f := newFixture(t)
				var runs atomic.Int32
				failWithNewMessage := func(context.Context, *Site) (ctrl.Result, error) {
					run := runs.Add(1)
					if run <= firstPostponedRun {
						return ctrl.Result{}, newError(fmt.Sprint("request ", run))
					}
					return ctrl.Result{}, newError(fmt.Sprint("another cause, request ", run))
				}

				start := time.Now()
				f.startStatusController(config.Controller{UsePriorityQueue: &priorityQueue}, failWithNewMessage)
				f.waitForMessagePrefix("another cause")

				// A slow machine only raises the limit.
				writes := len(f.managerWrites())
				elapsed := time.Since(start)
				if limit := immediateWrites + int(elapsed/time.Second); writes > limit {
					t.Errorf("got %d writes in %s, want at most %d", writes, elapsed, limit)
				}
			})
		}
	}
}

// The status is written even if the reconcile's context has expired.
func TestStatusAfterTimeout(t *testing.T) {
	f := newFixture(t)
	blockUntilTimeout := func(ctx context.Context, _ *Site) (ctrl.Result, error) {
		<-ctx.Done()
		return ctrl.Result{}, ctx.Err()
	}

	f.startStatusController(config.Controller{ReconciliationTimeout: 200 * time.Millisecond}, blockUntilTimeout)

	f.waitForConditions(reconciling("Retrying"))
	expect.Equal(t, "message", f.readyCondition().Message, "context deadline exceeded")
}

func TestConditionsOfOthersStay(t *testing.T) {
	f := newFixture(t)

	// Another controller adds a condition during the reconcile, so the status write conflicts.
	err := f.runStatus(func(_ context.Context, site *Site) error {
		theirCopy := site.DeepCopy()
		audited := metav1.Condition{Type: "Audited", Status: metav1.ConditionTrue, Reason: "Fine"}
		meta.SetStatusCondition(&theirCopy.Status.Conditions, audited)
		return liveClient.Status().Update(t.Context(), theirCopy)
	})
	f.wantAPIError(err, metav1.StatusReasonConflict)

	// The retry keeps that condition.
	f.reload(f.site)
	f.must(f.runStatus(doNothing))
	f.wantConditions("Audited=True/Fine", "Ready=True/Reconciled")
}

// The writes must also include the field "available", which stays zero but which the CRD requires.
func TestStatusFieldsAreSetAndRemoved(t *testing.T) {
	f := newFixture(t)
	for _, address := range []string{"a.example.com", ""} {
		f.must(f.runStatus(func(_ context.Context, site *Site) error {
			site.Status.Address = address
			return nil
		}))

		f.wantConditions("Ready=True/Reconciled") // reloads f.site
		expect.Equal(t, "stored status.address", f.site.Status.Address, address)
	}
}

// One invalid reason or message would make the server reject the whole status, so keep.Status
// corrects them. A reason must be one word of up to 1024 characters. A message may have 32768.
func TestInvalidConditionsAreRepaired(t *testing.T) {
	f := newFixture(t)
	invalidReasons := []string{"", "two words", strings.Repeat("A", 2000)}
	invalidMessage := "\xff" + strings.Repeat("ä", 40000) // not UTF-8, and too long

	for _, reason := range invalidReasons {
		work := func(_ context.Context, site *Site) error {
			own := metav1.Condition{Type: "Own", Status: metav1.ConditionTrue, Reason: reason}
			meta.SetStatusCondition(&site.Status.Conditions, own)
			return keep.Waiting(reason, "%s", invalidMessage)
		}

		f.must(f.runStatus(work))
		f.wantConditions("Own=True/InvalidReason", reconciling("InvalidReason"))

		// The correction is stable, so the same work changes nothing.
		before := f.site.DeepCopy()
		f.must(f.runStatus(work))
		f.wantUnchanged(before)
	}
}

// Removing the last finalizer removes the object, so no write to sites/a/status may follow.
func TestLastFinalizerNeedsNoStatus(t *testing.T) {
	f := newFixture(t)
	stop := f.startOperator(ctrl.Options{}, noCleanUp)
	f.waitForConditions(reconciling("ChildNotReady"))

	f.delete(f.site)
	f.waitUntilTrue("the Site is gone", func() bool { return !f.exists(f.site) })
	stop()

	writes := f.managerWrites()
	expect.Equal(t, "last write", writes[len(writes)-1], "PATCH sites/a")
}

// startStatusController starts a controller that runs work inside keep.Status. It has no
// predicates, so its own status writes start reconciles too.
func (f *fixture) startStatusController(options config.Controller, work syncFunc) {
	mgr := f.newManager(ctrl.Options{Controller: options})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(statusReconciler(mgr.GetClient(), work)))
	f.start(mgr)
}

// waitForMessagePrefix waits until the message of the Site's Ready condition starts with prefix.
func (f *fixture) waitForMessagePrefix(prefix string) {
	f.Helper()
	f.waitUntil("the message has changed", func() error {
		if _, err := f.currentConditions(); err != nil {
			return err
		}
		if got := f.readyCondition().Message; !strings.HasPrefix(got, prefix) {
			return fmt.Errorf("got the message %q, want the prefix %q", got, prefix)
		}
		return nil
	})
}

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
	"github.com/wherry-dev/wherry/manager/config"
)

// report runs Status with work that needs no context.
func (f *fixture) report(work func(*Site) error) error {
	_, err := keep.Status(f.Context(), live, f.site, func(_ context.Context, site *Site) (ctrl.Result, error) { return ctrl.Result{}, work(site) })
	return err
}

// control runs a controller without predicates whose reconciles are work.
func (f *fixture) control(options config.Controller, work func(context.Context, *Site) (ctrl.Result, error)) {
	mgr := f.newManager(ctrl.Options{Controller: options})
	c := mgr.GetClient()
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var site Site
		if err := c.Get(ctx, req.NamespacedName, &site); err != nil {
			return ctrl.Result{}, err
		}
		return keep.Status(ctx, c, &site, work)
	})))
	f.start(mgr)
}

func TestChangingMessageIsNoLoop(t *testing.T) {
	for kind, errorOf := range map[string]func(string) error{
		"waiting":  func(text string) error { return keep.Waiting("Busy", "%s", text) },
		"error":    errors.New,
		"terminal": func(text string) error { return reconcile.TerminalError(errors.New(text)) },
	} {
		for _, priority := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, priority queue %t", kind, priority), func(t *testing.T) {
				f := newFixture(t)
				var runs atomic.Int32
				began := time.Now()
				f.control(config.Controller{UsePriorityQueue: &priority}, func(context.Context, *Site) (ctrl.Result, error) {
					n := runs.Add(1)
					if n <= 5 { // the fifth is the first whose message has to wait
						return ctrl.Result{}, errorOf(fmt.Sprint("request ", n))
					}
					return ctrl.Result{}, errorOf(fmt.Sprint("another cause, request ", n))
				})
				const cause = "another cause"
				f.eventually(func() string {
					if f.conditions() == "outdated" {
						return "outdated"
					}
					if message := f.site.Status.Conditions[0].Message; !strings.HasPrefix(message, cause) {
						return message
					}
					return cause
				}, cause)
				// Four writes need no pause, and each further one at least a second. A slow machine only raises the limit.
				writes := len(f.sent())
				if elapsed := time.Since(began); writes > 4+int(elapsed/time.Second) {
					t.Errorf("%d writes in %s", writes, elapsed)
				}
			})
		}
	}
}

func TestStatusAfterTimeout(t *testing.T) {
	f := newFixture(t)
	f.control(config.Controller{ReconciliationTimeout: 200 * time.Millisecond}, func(ctx context.Context, _ *Site) (ctrl.Result, error) {
		<-ctx.Done()
		return ctrl.Result{}, ctx.Err()
	})
	f.eventually(f.conditions, waiting("Retrying"))
	f.equal(f.site.Status.Conditions[0].Message, "context deadline exceeded")
}

func TestConditionsOfOthersStay(t *testing.T) {
	f := newFixture(t)
	err := f.report(func(site *Site) error {
		theirs := site.DeepCopyObject().(*Site)
		meta.SetStatusCondition(&theirs.Status.Conditions, metav1.Condition{Type: "Audited", Status: metav1.ConditionTrue, Reason: "Fine"})
		return live.Status().Update(t.Context(), theirs)
	})
	f.wantAPIError(err, metav1.StatusReasonConflict)
	f.exists(f.site)
	f.must(f.report(func(*Site) error { return nil }))
	f.equal(f.conditions(), "Audited=True/Fine Ready=True/Reconciled")
}

func TestStatusFieldsAreSetAndRemoved(t *testing.T) {
	f := newFixture(t)
	for _, address := range []string{"a.example.com", ""} { // the required field "available" stays zero
		f.must(f.report(func(site *Site) error {
			site.Status.Address = address
			return nil
		}))
		f.equal(f.conditions(), "Ready=True/Reconciled")
		f.equal(f.site.Status.Address, address)
	}
}

func TestInvalidConditionsAreRepaired(t *testing.T) {
	f := newFixture(t)
	for _, reason := range []string{"", "two words", strings.Repeat("A", 2000)} {
		work := func(site *Site) error {
			meta.SetStatusCondition(&site.Status.Conditions, metav1.Condition{Type: "Own", Status: metav1.ConditionTrue, Reason: reason})
			return keep.Waiting(reason, "%s", "\xff"+strings.Repeat("ä", 40000))
		}
		f.must(f.report(work))
		f.equal(f.conditions(), "Own=True/InvalidReason "+waiting("InvalidReason"))
		written := f.site.DeepCopyObject().(*Site)
		f.must(f.report(work))
		f.wantUnchanged(written)
	}
}

func TestObjectIsGoneBeforeItsStatus(t *testing.T) {
	f := newFixture(t)
	f.must(f.report(func(site *Site) error { return live.Delete(t.Context(), site) }))
}

func TestLastFinalizerNeedsNoStatus(t *testing.T) {
	f := newFixture(t)
	stop := f.operate(ctrl.Options{}, noCleanUp)
	f.eventually(f.conditions, waiting("ChildNotReady"))
	f.must(live.Delete(t.Context(), f.site))
	f.eventually(func() string {
		if f.exists(f.site) {
			return fmt.Sprint("a Site with the finalizers ", f.site.Finalizers)
		}
		return "no Site"
	}, "no Site")
	stop()
	writes := f.sent()
	f.equal(writes[len(writes)-1], "PATCH sites/a")
}

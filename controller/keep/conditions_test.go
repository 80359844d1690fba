// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestNewConditionsAreMadeValid(t *testing.T) {
	long := strings.Repeat("A", 1024)
	for name, test := range map[string]struct{ reason, want string }{
		"longest reason": {reason: long, want: long},
		"too long":       {reason: long + "A", want: "InvalidReason"},
		"with a space":   {reason: "two words", want: "InvalidReason"},
		"empty":          {want: "InvalidReason"},
	} {
		t.Run(name, func(t *testing.T) {
			c, site := newSite()
			site.Status.Conditions = Conditions{{Type: "Theirs", Reason: "as it was"}}
			must(t, c.Status().Update(t.Context(), site))
			// The message has 33,000 bytes, and a condition takes 32,768.
			must(t, onlyError(report(t.Context(), t, c, site, reconcile.Result{}, keep.Waiting(test.reason, "%s", strings.Repeat("€", 11000)))))
			got := storedConditions(t, c, site)
			invalid := metav1validation.ValidateConditions(site.Status.Conditions[1:], nil)

			expect.Equal(t, "conditions", got, "Theirs=/as it was Ready=False/"+test.want+" Reconciling=True/"+test.want)
			expect.ErrorIs(t, "validation", invalid.ToAggregate(), nil)
		})
	}
}

func TestConditionsHaveTheirTimeAndTheGenerationThatWasRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := newSite()
		must(t, onlyError(report(t.Context(), t, c, site, reconcile.Result{}, keep.Waiting("Busy", "busy"))))
		time.Sleep(time.Minute)
		must(t, onlyError(keep.Status(t.Context(), c, site, func(context.Context, *Site) (reconcile.Result, error) {
			site.Generation++ // as the answer to a write may
			return reconcile.Result{}, nil
		})))

		got := site.Status.Conditions[0]

		expect.Equal(t, "lastTransitionTime", got.LastTransitionTime.Time, time.Now())
		expect.Equal(t, "observedGeneration of the condition", got.ObservedGeneration, 1)
		expect.Equal(t, "observedGeneration of the status", site.Status.ObservedGeneration, 1)
	})
}

func TestStatusNeedsOnlyConditions(t *testing.T) {
	withRig(t, "no observedGeneration", func(r *rig) {
		web := &corev1.Service{ObjectMeta: named("web")}
		r.put(web)
		r.must(onlyError(keep.Status(r.ctx, r, web, func(context.Context, *corev1.Service) (reconcile.Result, error) {
			return reconcile.Result{}, nil
		})))

		r.load(web)

		if !meta.IsStatusConditionTrue(web.Status.Conditions, "Ready") {
			r.t.Errorf("got %+v, want Ready", web.Status)
		}
		wantError(r.t, onlyError(keep.Status(r.ctx, r, page("home"), nil)), "of type []metav1.Condition")
	})
}

func TestMessageOfADeletedObject(t *testing.T) {
	const left = "the deletion waits for these finalizers: example.com/a, other.example.com/b"
	for work, want := range map[error]string{
		nil: "Deleting: " + left, keep.Waiting("Busy", "busy"): "Busy: busy; " + left, errTimeout: "Retrying: timeout",
	} {
		withRig(t, fmt.Sprint(work), func(r *rig) {
			r.edit(r.site, `{"metadata":{"finalizers":["example.com/a","other.example.com/b"]}}`)
			r.deleteSite()
			fail := func() error { return errUnavailable }
			result, err := keep.Status(r.ctx, r, r.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
				r.wantUnavailable(onlyError(keep.Finalizer(ctx, r, site, "example.com/a", fail)))
				r.must(onlyError(keep.Finalizer(ctx, r, &corev1.Pod{ObjectMeta: site.ObjectMeta}, "other.example.com/c", fail)))
				return reconcile.Result{}, work
			})

			got := r.site.Status.Conditions[0]

			expect.Equal(r.t, "reason and message", got.Reason+": "+got.Message, want)
			expect.Equal(r.t, "status of Ready", got.Status, "False")
			expect.Equal(r.t, fmt.Sprintf("a poll is planned (%+v, %v)", result, err), result.RequeueAfter > 0, got.Reason == "Busy")
		})
	}
}

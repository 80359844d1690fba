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

// One invalid condition would make the server reject the whole status. So Status replaces a bad
// reason and truncates a long message, but leaves the stored conditions of others alone.
func TestNewConditionsAreMadeValid(t *testing.T) {
	longestReason := strings.Repeat("A", 1024)
	overlongMessage := strings.Repeat("€", 11000) // 33,000 bytes, and the limit is 32,768
	tests := map[string]struct{ reason, want string }{
		"longest reason": {reason: longestReason, want: longestReason},
		"too long":       {reason: longestReason + "A", want: "InvalidReason"},
		"with a space":   {reason: "two words", want: "InvalidReason"},
		"empty":          {reason: "", want: "InvalidReason"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := newSite()
			site.Status.Conditions = Conditions{{Type: "Theirs", Reason: "as it was"}}
			must(t, c.Status().Update(t.Context(), site))

			_, err := statusAfterError(t, c, site, keep.Waiting(tc.reason, "%s", overlongMessage))

			must(t, err)
			expect.Equal(t, "conditions as type=status/reason", storedConditions(t, c, site),
				[]string{"Theirs=/as it was", "Ready=False/" + tc.want, "Reconciling=True/" + tc.want})
			newConditions := site.Status.Conditions[1:]
			problems := metav1validation.ValidateConditions(newConditions, nil)
			expect.ErrorIs(t, "validation", problems.ToAggregate(), nil)
		})
	}
}

// The conditions describe the generation that was reconciled, even if a write during the work
// fills the object with a newer one.
func TestConditionsHaveTheirTimeAndTheGenerationThatWasRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := newSite() // at generation 1
		_, err := statusAfterError(t, c, site, keep.Waiting("Busy", "busy"))
		must(t, err)
		time.Sleep(time.Minute)

		err = runInStatus(t.Context(), c, site, func(context.Context) error {
			site.Generation++
			return nil
		})

		must(t, err)
		ready := readyCondition(site)
		expect.Equal(t, "lastTransitionTime", ready.LastTransitionTime.Time, time.Now())
		expect.Equal(t, "observedGeneration of the condition", ready.ObservedGeneration, 1)
		expect.Equal(t, "observedGeneration of the status", site.Status.ObservedGeneration, 1)
	})
}

func TestStatusNeedsOnlyConditions(t *testing.T) {
	f := newFixture(t)
	service := serviceNamed("web")
	f.createAsUser(service)
	succeed := func(context.Context, *corev1.Service) (reconcile.Result, error) {
		return reconcile.Result{}, nil
	}

	// A Service has conditions, but no observedGeneration.
	_, err := keep.Status(f.ctx, f, service, succeed)
	must(t, err)
	f.reload(service)
	expect.Equal(t, "Ready", meta.IsStatusConditionTrue(service.Status.Conditions, "Ready"), true)

	// A ConfigMap has neither.
	_, err = keep.Status(f.ctx, f, configMap("home"), nil)
	wantError(t, err, "of type []metav1.Condition")
}

// A terminating object is never Ready. Unless the work has failed, the message lists its
// finalizers.
func TestMessageOfADeletedObject(t *testing.T) {
	const waitsFor = "the deletion waits for these finalizers: example.com/a, other.example.com/b"
	tests := map[string]struct {
		workErr                 error
		wantReason, wantMessage string
		wantPoll                bool
	}{
		"success": {wantReason: "Deleting", wantMessage: waitsFor},
		"failure": {workErr: errTimeout, wantReason: "Retrying", wantMessage: "timeout"},
		"waiting": {
			workErr:    keep.Waiting("Busy", "busy"),
			wantReason: "Busy", wantMessage: "busy; " + waitsFor, wantPoll: true,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.patchAsUser(f.site, `{"metadata":{"finalizers":["example.com/a","other.example.com/b"]}}`)
			f.startDeletingSite()
			failingCleanUp := func() error { return errUnavailable }
			work := func(ctx context.Context, site *Site) (reconcile.Result, error) {
				_, err := keep.Finalizer(ctx, f, site, "example.com/a", failingCleanUp)
				wantUnavailable(t, err)

				// This call is for another object, so it must not cause a hint that the reconciler
				// has skipped the Site's finalizer with the same domain.
				pod := &corev1.Pod{ObjectMeta: site.ObjectMeta}
				_, err = keep.Finalizer(ctx, f, pod, "other.example.com/c", failingCleanUp)
				must(t, err)
				return reconcile.Result{}, tc.workErr
			}

			result, _ := keep.Status(f.ctx, f, f.site, work) // TestOutcomes covers the error

			ready := readyCondition(f.site)
			expect.Equal(t, "status", ready.Status, "False")
			expect.Equal(t, "reason", ready.Reason, tc.wantReason)
			expect.Equal(t, "message", ready.Message, tc.wantMessage)
			expect.Equal(t, "RequeueAfter is set", result.RequeueAfter > 0, tc.wantPoll)
		})
	}
}

// The finalizers are listed even if the work never calls keep.Finalizer.
func TestDeletionNamesItsFinalizers(t *testing.T) {
	c, site := newSite()
	site.Finalizers = []string{"example.com/a", "example.com/b"}
	must(t, c.Update(t.Context(), site))
	must(t, c.Delete(t.Context(), site))

	for _, workErr := range []error{nil, keep.Waiting("Busy", "busy")} {
		_, err := statusAfterError(t, c, site, workErr)

		must(t, err)
		message := readyCondition(site).Message
		expect.Contains(t, fmt.Sprint("message after ", workErr), message, "example.com/a, example.com/b")
	}
}

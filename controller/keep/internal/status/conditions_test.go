// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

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
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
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
			c, site := keeptest.NewSite()
			site.Status.Conditions = keeptest.Conditions{{Type: "Theirs", Reason: "as it was"}}
			keeptest.Must(t, c.Status().Update(t.Context(), site))

			_, err := keeptest.StatusAfterError(t, c, site, keep.Waiting(tc.reason, "%s", overlongMessage))

			keeptest.Must(t, err)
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
		c, site := keeptest.NewSite() // at generation 1
		_, err := keeptest.StatusAfterError(t, c, site, keep.Waiting("Busy", "busy"))
		keeptest.Must(t, err)
		time.Sleep(time.Minute)

		err = keeptest.RunInStatus(t.Context(), c, site, func(context.Context) error {
			site.Generation++
			return nil
		})

		keeptest.Must(t, err)
		ready := keeptest.ReadyCondition(site)
		expect.Equal(t, "lastTransitionTime", ready.LastTransitionTime.Time, time.Now())
		expect.Equal(t, "observedGeneration of the condition", ready.ObservedGeneration, 1)
		expect.Equal(t, "observedGeneration of the status", site.Status.ObservedGeneration, 1)
	})
}

func TestStatusNeedsOnlyConditions(t *testing.T) {
	f := keeptest.NewFixture(t)
	service := keeptest.ServiceNamed("web")
	f.CreateAsUser(service)
	succeed := func(context.Context, *corev1.Service) (reconcile.Result, error) {
		return reconcile.Result{}, nil
	}

	// A Service has conditions, but no observedGeneration.
	_, err := keep.Status(f.Context, f, service, succeed)
	keeptest.Must(t, err)
	f.Reload(service)
	expect.Equal(t, "Ready", meta.IsStatusConditionTrue(service.Status.Conditions, "Ready"), true)

	// A ConfigMap has neither.
	_, err = keep.Status(f.Context, f, keeptest.ConfigMap("home"), nil)
	keeptest.WantError(t, err, "of type []metav1.Condition")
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
		"failure": {workErr: keeptest.ErrTimeout, wantReason: "Retrying", wantMessage: "timeout"},
		"waiting": {
			workErr:    keep.Waiting("Busy", "busy"),
			wantReason: "Busy", wantMessage: "busy; " + waitsFor, wantPoll: true,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.PatchAsUser(f.Site, `{"metadata":{"finalizers":["example.com/a","other.example.com/b"]}}`)
			f.StartDeletingSite()
			failingCleanUp := func() error { return keeptest.ErrUnavailable }
			work := func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
				_, err := keep.Finalizer(ctx, f, site, "example.com/a", failingCleanUp)
				keeptest.WantUnavailable(t, err)

				// This call is for another object, so it must not cause a hint that the reconciler
				// has skipped the Site's finalizer with the same domain.
				pod := &corev1.Pod{ObjectMeta: site.ObjectMeta}
				_, err = keep.Finalizer(ctx, f, pod, "other.example.com/c", failingCleanUp)
				keeptest.Must(t, err)
				return reconcile.Result{}, tc.workErr
			}

			result, _ := keep.Status(f.Context, f, f.Site, work) // TestOutcomes covers the error

			ready := keeptest.ReadyCondition(f.Site)
			expect.Equal(t, "status", ready.Status, "False")
			expect.Equal(t, "reason", ready.Reason, tc.wantReason)
			expect.Equal(t, "message", ready.Message, tc.wantMessage)
			expect.Equal(t, "RequeueAfter is set", result.RequeueAfter > 0, tc.wantPoll)
		})
	}
}

// The finalizers are listed even if the work never calls keep.Finalizer.
func TestDeletionNamesItsFinalizers(t *testing.T) {
	c, site := keeptest.NewSite()
	site.Finalizers = []string{"example.com/a", "example.com/b"}
	keeptest.Must(t, c.Update(t.Context(), site))
	keeptest.Must(t, c.Delete(t.Context(), site))

	for _, workErr := range []error{nil, keep.Waiting("Busy", "busy")} {
		_, err := keeptest.StatusAfterError(t, c, site, workErr)

		keeptest.Must(t, err)
		message := keeptest.ReadyCondition(site).Message
		expect.Contains(t, fmt.Sprint("message after ", workErr), message, "example.com/a, example.com/b")
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
)

// invalidStatuses are mistakes for which the API server rejects a whole status.
var invalidStatuses = map[string]struct {
	set       func(*SiteStatus)
	wantError string
}{
	"a phase outside the enum": {
		set:       func(s *SiteStatus) { s.Phase = "Broken" },
		wantError: `Unsupported value: "Broken"`,
	},
	"a condition without a time": {
		set: func(s *SiteStatus) {
			s.Conditions = append(s.Conditions, metav1.Condition{Type: "Degraded", Status: "True", Reason: "Down"})
		},
		wantError: "meta.SetStatusCondition",
	},
}

func TestRejectedStatusEndsReady(t *testing.T) {
	for name, test := range invalidStatuses {
		for cacheName, options := range managers {
			t.Run(name+"/"+cacheName, func(t *testing.T) {
				f := newFixture(t)
				c := f.clientOf(options())
				reconcile := func(set func(*SiteStatus), workErr error) error {
					f.exists(f.site)
					_, err := keep.Status(t.Context(), c, f.site, func(_ context.Context, site *Site) (ctrl.Result, error) {
						set(&site.Status)
						return ctrl.Result{}, workErr
					})
					f.exists(f.site)
					return err
				}
				running := func(s *SiteStatus) { s.Phase = "Running" }

				f.must(reconcile(running, nil))
				f.site.Spec.Image = "web:2"
				f.must(live.Update(t.Context(), f.site))

				// The new generation must not count as observed, and no message may get outdated.
				f.wantError(reconcile(test.set, errors.New("the database is down")), test.wantError)
				ready := meta.FindStatusCondition(f.site.Status.Conditions, "Ready")
				f.equal(ready.Status, metav1.ConditionFalse)
				f.equal(ready.Reason, "Retrying")
				f.equal(ready.Message, "the API server rejected the status: see the operator's log for the cause")
				f.equal(ready.ObservedGeneration, int64(1))
				f.equal(f.site.Status.ObservedGeneration, int64(1))
				f.equal(f.site.Status.Phase, "Running")

				// A second write would start another reconcile, without the backoff.
				version := f.site.ResourceVersion
				f.wantError(reconcile(test.set, errors.New("the database is still down")), test.wantError)
				f.equal(f.site.ResourceVersion, version)

				f.must(reconcile(running, nil))
				f.equal(f.conditions(), "Ready=True/Reconciled")
				f.equal(f.site.Status.ObservedGeneration, int64(2))
			})
		}
	}
}

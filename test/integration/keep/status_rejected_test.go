// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If the server rejects the status of a failed reconcile, the object must not go on showing
// Ready=True. keep.Status then writes Ready=False, and leaves the other stored fields as they are.
func TestRejectedStatusEndsReady(t *testing.T) {
	tests := map[string]struct {
		makeInvalid func(*SiteStatus)
		wantError   string
	}{
		"a phase outside the enum": {
			makeInvalid: func(status *SiteStatus) { status.Phase = "Broken" },
			wantError:   `Unsupported value: "Broken"`,
		},
		"a condition without a time": {
			makeInvalid: func(status *SiteStatus) {
				degraded := metav1.Condition{Type: "Degraded", Status: "True", Reason: "Down"}
				status.Conditions = append(status.Conditions, degraded)
			},
			wantError: "meta.SetStatusCondition", // the error recommends this function
		},
	}
	setRunning := func(status *SiteStatus) { status.Phase = "Running" }

	for name, test := range tests {
		for cacheName, options := range cacheConfigurations {
			t.Run(name+"/"+cacheName, func(t *testing.T) {
				f := newFixture(t)
				c := f.cachedClient(options())

				// Generation 1 becomes ready, and then the spec changes.
				f.must(f.reconcileStatus(c, setRunning, nil))
				f.site.Spec.Image = "web:2"
				f.must(liveClient.Update(t.Context(), f.site))

				// The status is rejected, so generation 2 does not count as observed.
				err := f.reconcileStatus(c, test.makeInvalid, errors.New("the database is down"))
				f.wantError(err, test.wantError)
				ready := f.readyCondition()
				expect.Equal(t, "Ready status", ready.Status, metav1.ConditionFalse)
				expect.Equal(t, "Ready reason", ready.Reason, "Retrying")
				expect.Equal(t, "Ready message", ready.Message,
					"the API server rejected the status: see the operator's log for the cause")
				expect.Equal(t, "Ready observedGeneration", ready.ObservedGeneration, 1)
				expect.Equal(t, "observedGeneration", f.site.Status.ObservedGeneration, 1)
				expect.Equal(t, "phase", f.site.Status.Phase, "Running")

				// Another failure writes nothing. A write would start a reconcile without backoff.
				versionBefore := f.site.ResourceVersion
				err = f.reconcileStatus(c, test.makeInvalid, errors.New("the database is still down"))
				f.wantError(err, test.wantError)
				expect.Equal(t, "resourceVersion", f.site.ResourceVersion, versionBefore)

				// A valid status makes the Site ready again.
				f.must(f.reconcileStatus(c, setRunning, nil))
				f.wantConditions("Ready=True/Reconciled")
				expect.Equal(t, "final observedGeneration", f.site.Status.ObservedGeneration, 2)
			})
		}
	}
}

// reconcileStatus runs keep.Status with work that calls change and returns workErr. Afterwards,
// f.site is what the server has stored.
func (f *fixture) reconcileStatus(c client.Client, change func(*SiteStatus), workErr error) error {
	f.reload(f.site)
	err := f.runStatusWith(c, func(_ context.Context, site *Site) error {
		change(&site.Status)
		return workErr
	})
	f.reload(f.site)
	return err
}

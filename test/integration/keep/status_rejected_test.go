// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// If the server rejects the status of a failed reconcile, the object must not go on showing
// Ready=True. keep.Status then writes Ready=False, and leaves the other stored fields as they are.
// That includes the observed generations, because the reconciler may use them to detect a new spec.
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

// The server answers a request above its limit of 3 MiB with the status 413.
func TestStatusTooLargeForARequestEndsReady(t *testing.T) {
	f := newFixture(t)

	f.wantRejectedAddressToEndReady(strings.Repeat("x", 3<<20), "Request entity too large")
}

// etcd has a lower limit of 1.5 MiB, and its error has the status 500.
func TestStatusTooLargeForEtcdEndsReady(t *testing.T) {
	f := newFixture(t)
	tooLarge := strings.Repeat("x", 1600<<10)

	f.wantRejectedAddressToEndReady(tooLarge, "request is too large")
}

// A webhook chooses the code of its denial, even one that usually means a conflict or a busy server.
func TestDeniedStatusEndsReady(t *testing.T) {
	const deniedAddress, denial = "denied.example.com", "the address is not allowed"
	for _, code := range []int32{400, 403, 404, 409, 429, 500, 503, 504} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			f := newFixture(t)
			f.installWebhook("UPDATE", "sites/status", func(_ context.Context, req admission.Request) admission.Response {
				if strings.Contains(string(req.Object.Raw), deniedAddress) {
					return admission.Errored(code, errors.New(denial))
				}
				return admission.Allowed("")
			})
			f.waitUntilTrue("the webhook is active", func() bool {
				probe := f.site.DeepCopy()
				probe.Status.Address = deniedAddress
				return liveClient.Status().Update(t.Context(), probe, client.DryRunAll) != nil
			})

			f.wantRejectedAddressToEndReady(deniedAddress, denial)
		})
	}
}

// wantRejectedAddressToEndReady makes the Site ready, and then runs work that sets an address which
// the server rejects, and fails. The Site must keep its old address, and must no longer be ready.
func (f *fixture) wantRejectedAddressToEndReady(address, wantError string) {
	f.Helper()
	f.must(f.reconcileStatus(liveClient, func(status *SiteStatus) { status.Address = "a.example.com" }, nil))

	err := f.reconcileStatus(liveClient, func(status *SiteStatus) { status.Address = address }, errors.New("down"))

	f.wantError(err, wantError)
	f.wantConditions(reconciling("Retrying"))
	expect.Equal(f, "address", f.site.Status.Address, "a.example.com")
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

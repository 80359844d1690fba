// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// webhookFailures are the ways in which a webhook fails. The API server's error is the same whether
// the cause is an outage or the content of the status.
var webhookFailures = map[string]http.HandlerFunc{
	"a crash": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"bad JSON": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "{")
	},
	"a denial": webhookAnswering(admission.Denied("the lookup has failed")),
}

func webhookAnswering(response admission.Response) http.HandlerFunc {
	answer := func(context.Context, admission.Request) admission.Response { return response }
	return (&admission.Webhook{Handler: admission.HandlerFunc(answer)}).ServeHTTP
}

// installStatusWebhook installs a webhook for the status of Sites, and waits until it is active. It
// passes a request to fail if shouldFail says so, and otherwise allows it.
func (f *fixture) installStatusWebhook(fail http.HandlerFunc, shouldFail func(review []byte) bool) {
	var wasCalled atomic.Bool
	allow := webhookAnswering(admission.Allowed(""))
	f.installWebhookServer("UPDATE", "sites/status", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wasCalled.Store(true)
		review, err := io.ReadAll(r.Body)
		if err != nil {
			f.Errorf("read the admission review: %v", err)
		}
		r.Body = io.NopCloser(bytes.NewReader(review))

		if shouldFail(review) {
			fail(w, r)
		} else {
			allow(w, r)
		}
	}))

	f.waitUntilTrue("the webhook is active", func() bool {
		f.must(liveClient.Status().Update(f.Context(), f.site.DeepCopy(), client.DryRunAll))
		return wasCalled.Load()
	})
}

// recordTransition is work that waits, and sets the phase only as the Site leaves Ready=True.
func recordTransition(ctx context.Context, site *Site) error {
	if meta.IsStatusConditionTrue(site.Status.Conditions, "Ready") {
		site.Status.Phase = "Migrating"
	}
	return waitForPods(ctx, site)
}

// An outage of a webhook loses no field, after whichever write it ends.
func TestWebhookOutageLosesNoField(t *testing.T) {
	for name, fail := range webhookFailures {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var failuresLeft atomic.Int32
			f.installStatusWebhook(fail, func([]byte) bool { return failuresLeft.Add(-1) >= 0 })
			clearPhase := func(status *SiteStatus) { status.Phase = "" }

			for length := int32(1); length <= 6; length++ {
				f.must(f.reconcileStatus(liveClient, clearPhase, nil))

				failuresLeft.Store(length)
				for failuresLeft.Load() > 0 && !t.Failed() {
					f.wantError(f.runStatus(recordTransition), "webhook")
					f.reload(f.site)
				}
				f.must(f.runStatus(recordTransition))

				f.wantConditions(reconciling("Starting"))
				expect.Equal(t, fmt.Sprintf("phase after %d failed writes", length), f.site.Status.Phase, "Migrating")
			}
		})
	}
}

// A webhook that fails on one field does so on every retry, which must not leave Ready=True.
func TestWebhookThatFailsOnAFieldEndsReady(t *testing.T) {
	const fatalAddress = "fatal.example.com"
	for name, fail := range webhookFailures {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.installStatusWebhook(fail, func(review []byte) bool { return bytes.Contains(review, []byte(fatalAddress)) })

			f.wantRejectedAddressToEndReady(fatalAddress, "webhook")
		})
	}
}

// The handling of outages and rejections costs no request as long as no write fails.
func TestStatusRequestsWithoutAFailure(t *testing.T) {
	f := newFixture(t)
	var requests []string
	c := f.observedClient(func(r *http.Request) {
		requests = append(requests, r.Method+" "+path.Base(r.URL.RequestURI()))
	})
	saveAddress := func(ctx context.Context, site *Site) error {
		site.Status.Address = "a.example.com"
		return keep.SaveStatus(ctx, c, site)
	}
	steps := []struct {
		name string
		work func(context.Context, *Site) error
		want []string
	}{
		{name: "becomes ready", work: doNothing, want: []string{"PATCH status"}},
		{name: "stays ready", work: doNothing},
		{name: "saves a field", work: saveAddress, want: []string{"GET a", "PATCH status?dryRun=All", "PATCH status", "GET a"}},
		{name: "begins to wait", work: recordTransition, want: []string{"PATCH status"}},
		{name: "goes on waiting", work: recordTransition},
		{name: "recovers", work: doNothing, want: []string{"PATCH status"}},
	}

	for _, step := range steps {
		requests = nil
		f.must(f.runStatusWith(c, step.work))
		expect.Equal(t, "requests when the Site "+step.name, requests, step.want)
	}
}

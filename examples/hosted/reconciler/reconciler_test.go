// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// world is a fake provider that records its writes, and can fail the requests of one HTTP method.
type world struct {
	provider.Fake
	failing string   // the method that gets status 502, or "" for none
	writes  []string // the method of each request other than GET
}

// RoundTrip lets an http.Client use the fake without a network.
func (w *world) RoundTrip(req *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	if req.Method != http.MethodGet {
		w.writes = append(w.writes, req.Method)
	}
	if req.Method == w.failing {
		response.WriteHeader(http.StatusBadGateway)
	} else {
		w.ServeHTTP(response, req)
	}
	return response.Result(), nil
}

// newReconciler returns a reconciler for the provider w. Its fake cluster has db, and the Secret
// "provider" with a valid token.
func newReconciler(t *testing.T, w *world, db *api.Database) *Reconciler {
	scheme := runtime.NewScheme()
	must(t, errors.Join(corev1.AddToScheme(scheme), api.AddToScheme(scheme)))
	credentials := &corev1.Secret{
		ObjectMeta: ctrl.ObjectMeta{Namespace: "a", Name: "provider"},
		Data:       map[string][]byte{"token": []byte(provider.FakeToken)},
	}

	return &Reconciler{
		Client: fake.NewClientBuilder().
			WithScheme(scheme).
			WithServerBehaviour(fake.Identity).
			WithReturnManagedFields().
			WithStatusSubresource(db).
			WithObjects(db, credentials).
			Build(),
		Provider:   &provider.Client{URL: "https://provider.test", HTTP: &http.Client{Transport: w}},
		Cluster:    "berlin",
		ClusterID:  keep.ClusterID{Override: "1"},
		Poll:       10 * time.Second,
		CreateWait: time.Hour,
	}
}

// outcome is what one reconcile has done.
type outcome struct {
	Writes       []string // sent to the provider
	Reason       string   // of the condition Ready
	Gigabytes    int      // in the status
	Secrets      int      // in the cluster: the credentials, then the password, then the connection
	RequeueAfter time.Duration
}

// This test follows one Database from its creation to its deletion, one reconcile at a time.
func TestEachReconcileSendsOnlyWhatIsMissing(t *testing.T) {
	ctx := t.Context()
	w := &world{}
	db := &api.Database{
		ObjectMeta: ctrl.ObjectMeta{Namespace: "a", Name: "shop"},
		Spec: api.DatabaseSpec{
			Gigabytes:      10,
			Credentials:    "provider",
			DeletionPolicy: "Delete",
		},
	}
	r := newReconciler(t, w, db)
	req := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(db)}

	// step reconciles once, while the provider fails the given HTTP method.
	step := func(name, failing string, want outcome) {
		t.Helper()
		w.failing, w.writes = failing, nil

		result, err := r.Reconcile(ctx, req)

		var secrets corev1.SecretList
		must(t, errors.Join(r.Get(ctx, req.NamespacedName, db), r.List(ctx, &secrets)))
		got := outcome{
			Writes:       w.writes,
			Reason:       meta.FindStatusCondition(db.Status.Conditions, "Ready").Reason,
			Gigabytes:    int(db.Status.Gigabytes),
			Secrets:      len(secrets.Items),
			RequeueAfter: result.RequeueAfter,
		}
		jitter := got.RequeueAfter - want.RequeueAfter
		if jitter > 0 && jitter <= want.RequeueAfter/5 {
			got.RequeueAfter = want.RequeueAfter
		} else if want.RequeueAfter > 0 {
			t.Errorf("%s: got a jitter of %s, want up to a fifth", name, jitter)
		}
		wantEqual(t, fmt.Sprintf("%s (error: %v)", name, err), got, want)
	}

	step("creation", "", outcome{
		Writes:       []string{"POST"},
		Reason:       "Unavailable",
		Secrets:      2,
		RequeueAfter: time.Second,
	})
	wantEqual(t, "the name at the provider", w.Databases()[0].Name, "berlin.a.shop")

	// The status does not show yet that the provider has the password, so an update follows.
	step("failed update", "PUT", outcome{
		Writes:  []string{"PUT"},
		Reason:  "Retrying",
		Secrets: 2,
	})
	step("update", "", outcome{
		Writes:       []string{"PUT"},
		Reason:       "Reconciled",
		Gigabytes:    10,
		Secrets:      3,
		RequeueAfter: 10 * time.Second,
	})
	step("poll", "", outcome{
		Reason:       "Reconciled",
		Gigabytes:    10,
		Secrets:      3,
		RequeueAfter: 10 * time.Second,
	})

	must(t, r.Delete(ctx, db))
	step("failed deletion", "DELETE", outcome{
		Writes:    []string{"DELETE"},
		Reason:    "Retrying",
		Gigabytes: 10,
		Secrets:   3,
	})

	// A request for a Database that does not exist is not an error.
	req.Name = "absent"
	_, err := r.Reconcile(ctx, req)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

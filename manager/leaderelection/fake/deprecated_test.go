// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"io"
	"net/http"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// The deprecated LeaseServer serves a client-go client, rejects updates as an API server would, and
// records only the successful writes of clients.
func TestLeaseServer(t *testing.T) {
	var server fake.LeaseServer
	leases := coordinationclient.NewForConfigOrDie(&rest.Config{
		Host:          "http://server.test",
		Transport:     &server,
		UserAgent:     "me",
		ContentConfig: rest.ContentConfig{ContentType: "application/json"},
	}).Leases("ns")
	update := func(lease *coordinationv1.Lease) error {
		_, err := leases.Update(t.Context(), lease, metav1.UpdateOptions{})
		return err
	}
	expect.Equal(t, "lease of a new server", server.Lease("ns", "lock"), nil)

	// The client creates a lease, and another writer changes it.
	created, err := leases.Create(t.Context(), newLease("lock"), metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	created.Spec.HolderIdentity = new("other")
	server.Put(created)

	// Bad updates are rejected.
	wantReason(t, "stale resourceVersion", update(created), metav1.StatusReasonConflict)
	wantReason(t, "no resourceVersion", update(newLease("lock")), metav1.StatusReasonConflict)
	wantReason(t, "missing lease", update(newLease("missing")), metav1.StatusReasonNotFound)
	current := server.Lease("ns", "lock")
	current.Spec.LeaseDurationSeconds = new(int32(0))
	wantReason(t, "duration of zero", update(current), metav1.StatusReasonInvalid)

	// A valid update is stored, unless the server is told to fail.
	current.Spec.LeaseDurationSeconds = new(int32(15))
	server.Fail(io.ErrClosedPipe)
	expect.ErrorIs(t, "Update while the server fails", update(current), io.ErrClosedPipe)
	server.Fail(nil)
	expect.ErrorIs(t, "Update after the failure", update(current), nil)

	stored, err := leases.Get(t.Context(), "lock", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	expect.Equal(t, "stored duration", *stored.Spec.LeaseDurationSeconds, 15)

	writes := server.Writes()
	if len(writes) != 2 {
		t.Fatalf("got the writes %+v, want the creation and one update", writes)
	}
	expect.Equal(t, "method of the creation", writes[0].Method, http.MethodPost)
	expect.Equal(t, "user agent of the update", writes[1].UserAgent, "me")
	expect.Equal(t, "holder in the update", *writes[1].Lease.Spec.HolderIdentity, "other")
}

func newLease(name string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
}

func wantReason(t *testing.T, what string, err error, want metav1.StatusReason) {
	t.Helper()
	if apierrors.ReasonForError(err) != want {
		t.Errorf("%s: got error %v, want the reason %s", what, err, want)
	}
}

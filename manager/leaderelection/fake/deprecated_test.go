// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"errors"
	"io"
	"net/http"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

func TestLeaseServer(t *testing.T) {
	var server fake.LeaseServer
	config := &rest.Config{Host: "http://server.test", Transport: &server, UserAgent: "me", ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
	leases := coordinationclient.NewForConfigOrDie(config).Leases("a")
	if got := server.Lease("a", "lock"); got != nil {
		t.Errorf("a new server has %v", got)
	}
	unversioned := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "lock"}}
	created, err := leases.Create(t.Context(), unversioned, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	created.Spec.HolderIdentity = new("other")
	server.Put(created)
	for _, stale := range []*coordinationv1.Lease{created, unversioned} {
		if _, err := leases.Update(t.Context(), stale, metav1.UpdateOptions{}); !apierrors.IsConflict(err) {
			t.Errorf("update of version %q: %v, want a conflict", stale.ResourceVersion, err)
		}
	}
	current := server.Lease("a", "lock")
	current.Spec.LeaseDurationSeconds = new(int32(0))
	if _, err := leases.Update(t.Context(), current, metav1.UpdateOptions{}); !apierrors.IsInvalid(err) {
		t.Errorf("a duration of 0: %v", err)
	}
	current.Spec.LeaseDurationSeconds = new(int32(15))
	for _, want := range []error{io.ErrClosedPipe, nil} {
		server.Fail(want)
		if _, err := leases.Update(t.Context(), current, metav1.UpdateOptions{}); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	read, err := leases.Get(t.Context(), "lock", metav1.GetOptions{})
	if err != nil || *read.Spec.LeaseDurationSeconds != 15 {
		t.Errorf("read %v with %v", read, err)
	}
	unversioned.Name = "missing"
	_, err = leases.Update(t.Context(), unversioned, metav1.UpdateOptions{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("update of a missing lease: %v", err)
	}
	w := server.Writes()
	if len(w) != 2 || w[0].Method != http.MethodPost || w[1].UserAgent != "me" || *w[1].Lease.Spec.HolderIdentity != "other" {
		t.Errorf("the writes are %+v", w)
	}
}

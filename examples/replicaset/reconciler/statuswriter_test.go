// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

// Only a write of the status shows that Kubernetes' ReplicaSet controller runs. The Deployment
// controller writes the spec under the same field manager, even if the former is turned off.
func TestOnlyAStatusWriteShowsTheOtherController(t *testing.T) {
	for entry, want := range map[metav1.ManagedFieldsEntry]bool{
		{Manager: kubeController, Subresource: "status"}: true,
		{Manager: kubeController}:                        false,
		{Manager: "kubectl", Subresource: "status"}:      false,
	} {
		if got := writtenByKube(entry); got != want {
			t.Errorf("%v: got %t, want %t", entry, got, want)
		}
	}
}

// Two ReplicaSet controllers would fight over the pods. CheckNoOtherController must find the other
// one by its lease or by a status that it has written, and must fail if it cannot look.
func TestOtherControllerNeedsAHeldLeaseOrAStatusWrite(t *testing.T) {
	// lease stores the lease of kube-controller-manager, which lasts an hour from its renewal.
	lease := func(holder string, renewed *metav1.MicroTime) func(*servertest.Server) {
		return func(s *servertest.Server) {
			s.Put(&coordinationv1.Lease{
				Namespace: "kube-system",
				Name:      "kube-controller-manager",
				Spec: coordinationv1.LeaseSpec{
					HolderIdentity:       &holder,
					RenewTime:            renewed,
					LeaseDurationSeconds: new(int32(3600)),
				},
			})
		}
	}

	written := set(1)
	written.Name = "www"
	written.ManagedFields = []metav1.ManagedFieldsEntry{
		{Manager: kubeController, Subresource: "status"},
	}

	for name, c := range map[string]struct {
		prepare func(*servertest.Server)
		want    string // a part of the error, or "<nil>"
	}{
		"held": {
			prepare: lease("node-1", new(metav1.NowMicro())),
			want:    "node-1 holds the lease",
		},
		"released": {
			prepare: lease("", new(metav1.NowMicro())),
			want:    "<nil>",
		},
		"never renewed": {
			prepare: lease("node-1", nil),
			want:    "<nil>",
		},
		"expired": {
			prepare: lease("node-1", &metav1.MicroTime{Time: time.Now().Add(-61 * time.Minute)}),
			want:    "<nil>",
		},
		"a second ReplicaSet": {
			prepare: func(s *servertest.Server) { s.Put(written) },
			want:    "the status of a/www",
		},
		"no leases": {
			prepare: func(s *servertest.Server) { s.Refuse("leases", errUnavailable) },
			want:    "try again later",
		},
		"no ReplicaSets": {
			prepare: func(s *servertest.Server) { s.Refuse("replicasets", errUnavailable) },
			want:    "try again later",
		},
	} {
		kind := appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
		s := servertest.New(servertest.Resource{Name: "replicasets", Kind: kind})
		s.Put(set(1))
		c.prepare(s)
		live, err := client.New(s.Config(), client.Options{Mapper: s.Mapper()})
		if err != nil {
			t.Fatal(err)
		}

		err = CheckNoOtherController(t.Context(), live)

		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// protoMessage has an unexported field, like the types that protoc generates.
type protoMessage struct {
	sizeCache int32
	Host      string `json:"host,omitempty"`
}

// gateway is a custom resource that is built from such types.
type gateway struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              protoMessage `json:"spec"`
	Status            protoMessage `json:"status"`
}

func (g *gateway) DeepCopyObject() runtime.Object {
	copied := *g
	g.DeepCopyInto(&copied.ObjectMeta)
	return &copied
}

// The semantic comparison of apimachinery panics on unexported fields. CreateOrUpdate and
// CreateOrPatch must accept them, and must not count a change to one as a reason to write.
func TestTypeWithUnexportedFields(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &gateway{})
	old := protoMessage{Host: "old"}
	newHost := protoMessage{Host: "new"}
	newSizeCache := protoMessage{Host: "old", sizeCache: 1}

	cases := map[string]struct {
		call         upsertFunc
		spec, status protoMessage // what the MutateFn sets
		want         OperationResult
	}{
		"update nothing":    {call: CreateOrUpdate, spec: old, status: old, want: "unchanged"},
		"update unexported": {call: CreateOrUpdate, spec: newSizeCache, status: old, want: "unchanged"},
		"update spec":       {call: CreateOrUpdate, spec: newHost, status: old, want: "updated"},
		"patch nothing":     {call: CreateOrPatch, spec: old, status: old, want: "unchanged"},
		"patch unexported":  {call: CreateOrPatch, spec: newSizeCache, status: old, want: "unchanged"},
		"patch spec":        {call: CreateOrPatch, spec: newHost, status: old, want: "updated"},
		"patch status":      {call: CreateOrPatch, spec: old, status: newHost, want: "updatedStatusOnly"},
		"patch both":        {call: CreateOrPatch, spec: newHost, status: newHost, want: "updatedStatus"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			obj := &gateway{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "web"}, Spec: old, Status: old}
			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(obj).WithStatusSubresource(obj).
				WithServerBehaviour(fake.NoOpWrites). // makes the fake client compare objects too
				Build()

			result, err := tc.call(t.Context(), c, obj, func() error {
				obj.Spec, obj.Status = tc.spec, tc.status
				return nil
			})

			expect.ErrorIs(t, "call", err, nil)
			expect.Equal(t, "result", result, tc.want)

			var stored gateway
			must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), &stored))
			expect.Equal(t, "stored spec.host", stored.Spec.Host, tc.spec.Host)
			expect.Equal(t, "stored status.host", stored.Status.Host, tc.status.Host)
		})
	}
}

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

// message has an unexported field, like the types that protoc generates.
type message struct {
	sizeCache int32
	Host      string `json:"host,omitempty"`
}

type gateway struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              message `json:"spec"`
	Status            message `json:"status"`
}

func (g *gateway) DeepCopyObject() runtime.Object {
	return &gateway{g.TypeMeta, *g.DeepCopy(), g.Spec, g.Status}
}

func TestTypeWithUnexportedFields(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &gateway{})
	old, changed := message{Host: "old"}, message{Host: "new"}

	for name, test := range map[string]struct {
		form         string
		spec, status message
		want         OperationResult
	}{
		"update of nothing":             {"update", old, old, "unchanged"},
		"update of an unexported field": {"update", message{sizeCache: 1, Host: "old"}, old, "unchanged"},
		"update of the spec":            {"update", changed, old, "updated"},
		"patch of nothing":              {"patch", old, old, "unchanged"},
		"patch of an unexported field":  {"patch", message{sizeCache: 1, Host: "old"}, old, "unchanged"},
		"patch of the spec":             {"patch", changed, old, "updated"},
		"patch of the status":           {"patch", old, changed, "updatedStatusOnly"},
		"patch of both":                 {"patch", changed, changed, "updatedStatus"},
	} {
		t.Run(name, func(t *testing.T) {
			obj := &gateway{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "web"}, Spec: old, Status: old}
			// With NoOpWrites, the fake client compares the objects too.
			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(obj).WithStatusSubresource(obj).
				WithServerBehaviour(fake.NoOpWrites).Build()

			got, err := upserts[test.form](t.Context(), c, obj, func() error {
				obj.Spec, obj.Status = test.spec, test.status
				return nil
			})

			expect.ErrorIs(t, "call", err, nil)
			expect.Equal(t, "result", got, test.want)
			var stored gateway
			expect.ErrorIs(t, "read", c.Get(t.Context(), client.ObjectKeyFromObject(obj), &stored), nil)
			expect.Equal(t, "spec", stored.Spec.Host, test.spec.Host)
			expect.Equal(t, "status", stored.Status.Host, test.status.Host)
		})
	}
}

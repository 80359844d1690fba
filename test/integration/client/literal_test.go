// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An unstructured object that is written as a Go literal can hold an int or a []string, for which
// DeepCopy panics. The client must accept such an object as the body of a subresource.
func TestSubResourceBodyFromALiteral(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns, ctx := namespace(t, c), t.Context()
	literal := func(apiVersion, kind string, spec map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{
			Object: map[string]any{"apiVersion": apiVersion, "kind": kind, "spec": spec},
		}
	}
	deployment := deployment(ns, "d")
	must(t, c.Create(ctx, deployment))
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "a"}}
	must(t, c.Create(ctx, account))

	t.Run("Update", func(t *testing.T) {
		scale := literal("autoscaling/v1", "Scale", map[string]any{"replicas": 3})

		must(t, c.SubResource("scale").Update(ctx, deployment, client.WithSubResourceBody(scale)))

		must(t, c.Get(ctx, client.ObjectKeyFromObject(deployment), deployment))
		expect.Equal(t, "replicas", *deployment.Spec.Replicas, 3)
	})

	t.Run("Create", func(t *testing.T) {
		spec := map[string]any{"expirationSeconds": 600, "audiences": []string{"a"}}
		request := literal("authentication.k8s.io/v1", "TokenRequest", spec)

		must(t, c.SubResource("token").Create(ctx, account, request))

		if token, _, _ := unstructured.NestedString(request.Object, "status", "token"); token == "" {
			t.Error("the response has no token")
		}
	})

	// The client adds the namespace to what it sends, but must not add it to the caller's object.
	t.Run("rejected Update", func(t *testing.T) {
		scale := literal("autoscaling/v1", "Scale", map[string]any{"replicas": -1})
		scale.SetName("d")

		err := c.SubResource("scale").Update(ctx, deployment, client.WithSubResourceBody(scale))

		expectReason(t, "negative replicas", err, metav1.StatusReasonInvalid)
		expect.Equal(t, "namespace of the caller's body", scale.GetNamespace(), "")
	})
}

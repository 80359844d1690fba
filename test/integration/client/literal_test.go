// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
)

// A Go literal has values, such as an int, for which the deep copy of an unstructured object panics.
func TestSubResourceBodyFromALiteral(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns, ctx := namespace(t, c), t.Context()
	literal := func(apiVersion, kind string, spec map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind, "spec": spec}}
	}
	d, account := deployment(ns, "d"), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "a"}}
	if err := errors.Join(c.Create(ctx, d), c.Create(ctx, account)); err != nil {
		t.Fatal(err)
	}

	scale := literal("autoscaling/v1", "Scale", map[string]any{"replicas": 3})
	err := c.SubResource("scale").Update(ctx, d, client.WithSubResourceBody(scale))
	if err := errors.Join(err, c.Get(ctx, client.ObjectKeyFromObject(d), d)); err != nil || *d.Spec.Replicas != 3 {
		t.Errorf("Update: got %d replicas and %v, want 3", *d.Spec.Replicas, err)
	}

	request := literal("authentication.k8s.io/v1", "TokenRequest", map[string]any{"expirationSeconds": 600, "audiences": []string{"a"}})
	err = c.SubResource("token").Create(ctx, account, request)
	if token, _, _ := unstructured.NestedString(request.Object, "status", "token"); err != nil || token == "" {
		t.Errorf("Create: got a token of %d bytes and %v, want a token", len(token), err)
	}

	rejected := literal("autoscaling/v1", "Scale", map[string]any{"replicas": -1})
	rejected.SetName("d")
	err = c.SubResource("scale").Update(ctx, d, client.WithSubResourceBody(rejected))
	if !apierrors.IsInvalid(err) || rejected.GetNamespace() != "" {
		t.Errorf("rejected Update: got %v and the body %v, want Invalid and no namespace in the caller's body", err, rejected)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Bundle is a custom resource that looks like a list, because it has a field named Items.
type Bundle struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Items             []corev1.ConfigMap `json:"items"`
}

func (b *Bundle) DeepCopyObject() runtime.Object {
	copied := &Bundle{TypeMeta: b.TypeMeta, ObjectMeta: *b.DeepCopy()}
	for _, item := range b.Items {
		copied.Items = append(copied.Items, *item.DeepCopy())
	}
	return copied
}

// The builder stores the items of a list one by one. It must not take a Bundle apart in that way.
func TestObjectWithItemsIsPreloadedAsItself(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &Bundle{})
	expect.ErrorIs(t, "AddToScheme", corev1.AddToScheme(scheme), nil)
	metadata := metav1.ObjectMeta{Namespace: "ns", Name: "a"}
	bundle := &Bundle{ObjectMeta: metadata, Items: []corev1.ConfigMap{{ObjectMeta: metadata}}}

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(bundle).Build()

	var stored Bundle
	err := c.Get(t.Context(), client.ObjectKeyFromObject(bundle), &stored)
	expect.ErrorIs(t, "Get", err, nil)
	expect.Equal(t, "items", stored.Items, bundle.Items)
}

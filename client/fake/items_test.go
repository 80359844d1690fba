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

// Bundle is a custom resource that looks like a list.
type Bundle struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Items             []corev1.ConfigMap `json:"items"`
}

func (b *Bundle) DeepCopyObject() runtime.Object {
	return &Bundle{b.TypeMeta, *b.DeepCopy(), (&corev1.ConfigMapList{Items: b.Items}).DeepCopy().Items}
}

func TestObjectWithItemsIsPreloadedAsItself(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &Bundle{})
	expect.ErrorIs(t, "AddToScheme", corev1.AddToScheme(scheme), nil)
	name := metav1.ObjectMeta{Namespace: "ns", Name: "a"}
	given, got := &Bundle{ObjectMeta: name, Items: []corev1.ConfigMap{{ObjectMeta: name}}}, &Bundle{}

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(given).Build()

	expect.ErrorIs(t, "Get", c.Get(t.Context(), client.ObjectKeyFromObject(given), got), nil)
	expect.Equal(t, "items", got.Items, given.Items)
}

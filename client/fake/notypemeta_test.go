// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// kindless is a custom type without TypeMeta, so its objects cannot tell their kind.
type kindless struct {
	metav1.ObjectMeta `json:"metadata"`
}

func (*kindless) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }
func (k *kindless) DeepCopyObject() runtime.Object { return &kindless{*k.DeepCopy()} }

// The type converter is chosen by the kind, which must then come from the scheme.
func TestApplyCreatesAnObjectWithoutTypeMeta(t *testing.T) {
	gvk := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Kindless"}
	types := runtime.NewScheme()
	types.AddKnownTypeWithName(gvk, &kindless{})
	c := NewClientBuilder().WithScheme(types).WithReturnManagedFields().Build()

	desired := &unstructured.Unstructured{}
	desired.SetGroupVersionKind(gvk)
	desired.SetNamespace("shop")
	desired.SetName("web")
	desired.SetLabels(map[string]string{"team": "red"})

	must(t, c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(desired), client.FieldOwner("test")))

	var stored kindless
	must(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, &stored))
	expect.Equal(t, "label", stored.Labels["team"], "red")
	expect.Equal(t, "entries in managedFields", len(stored.ManagedFields), 1)
}

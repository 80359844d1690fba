// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the forms in which a caller can hold an object: typed, unstructured or as
// metadata only. manifest builds the unstructured object a/x from YAML.

func TestCallersGetCopies(t *testing.T) {
	c := NewFakeClient(manifest(podKind, "metadata: {labels: {app: original}}"))
	forms := map[string]client.Object{
		"typed":    &corev1.Pod{},
		"metadata": &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}},
	}
	for form, obj := range forms {
		must(t, c.Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "x"}, obj))

		obj.GetLabels()["app"] = "changed"

		stored := storedJSON(t, c, podKind, "metadata.labels")
		expect.Equal(t, form+": stored labels", stored, `{"app":"original"}`)
	}
}

func TestOnlyADryRunKeepsTheKindOfATypedObject(t *testing.T) {
	c := NewFakeClient()
	typeMeta := metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
	configMap := cm("a", "x")
	configMap.TypeMeta = typeMeta

	must(t, c.Create(t.Context(), configMap, client.DryRunAll))
	expect.Equal(t, "TypeMeta after a dry run", configMap.TypeMeta, typeMeta)

	must(t, c.Create(t.Context(), configMap))
	expect.Equal(t, "TypeMeta after a real write", configMap.TypeMeta, metav1.TypeMeta{})
}

// The client stores an object as its Go type, but the response must not gain that type's zero
// values, such as "resources: {}" in each container.
func TestWritesAddNoZeroValuesToAnUnstructuredObject(t *testing.T) {
	const sentSpec = "spec: {containers: [{name: a}, {name: b}], overhead: {cpu: 1000m}, unknown: 1}"
	const normalizedSpec = `spec: {containers: [{name: a}, {name: b}], overhead: {cpu: "1"}}`
	tests := map[string]struct{ kind, wantSpec string }{
		"built-in kind": {kind: podKind, wantSpec: normalizedSpec},
		"custom kind":   {kind: customKind, wantSpec: sentSpec},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			obj := manifest(test.kind, sentSpec+", metadata: {unknown: 1}")
			s := runtime.NewScheme()
			s.AddKnownTypeWithName(obj.GroupVersionKind(), &corev1.Pod{})
			c := NewClientBuilder().WithScheme(s).WithStatusSubresource(obj).Build()
			want := manifest(test.kind, test.wantSpec)

			must(t, c.Create(t.Context(), obj))
			want.SetResourceVersion("1")
			expectSameJSON(t, "response to Create", obj, want)

			// A status update ignores the change to the spec, and returns the stored spec.
			obj.Object["status"] = map[string]any{"phase": "Running"}
			must(t, unstructured.SetNestedField(obj.Object, "node", "spec", "nodeName"))
			must(t, c.Status().Update(t.Context(), obj))
			want.Object["status"] = map[string]any{"phase": "Running"}
			want.SetResourceVersion("2")
			expectSameJSON(t, "response to Status().Update", obj, want)

			// An Update returns the stored status.
			delete(obj.Object, "status")
			must(t, c.Update(t.Context(), obj))
			want.SetResourceVersion("3")
			expectSameJSON(t, "response to Update", obj, want)
		})
	}
}

// Storing such a kind as its registered type would lose everything but the metadata.
func TestKindThatIsRegisteredAsMetadataKeepsItsContent(t *testing.T) {
	obj := manifest(customKind, "spec: 1")
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(obj.GroupVersionKind(), &metav1.PartialObjectMetadata{})

	c := NewClientBuilder().WithScheme(s).WithObjects(obj).Build()

	expect.Equal(t, "spec", storedJSON(t, c, customKind, "spec"), "1")
	if c.Scheme() != s {
		t.Error("Scheme does not return the scheme that the builder was given")
	}
}

// A readOnlyObject fails to decode a response, and panics if its resourceVersion is set.
type readOnlyObject struct{ *unstructured.Unstructured }

func (*readOnlyObject) UnmarshalJSON([]byte) error { return errInjected }
func (*readOnlyObject) SetResourceVersion(string)  { panic("the object was changed") }

func TestErrorOfAnObjectsDecoderReachesTheCaller(t *testing.T) {
	c := NewFakeClient()
	obj := &readOnlyObject{widget("a", "w")}

	expect.ErrorIs(t, "Create", c.Create(t.Context(), obj), errInjected)
	expect.ErrorIs(t, "Update", c.Update(t.Context(), obj), errInjected)
}

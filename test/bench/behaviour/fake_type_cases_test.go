// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// fakeTypeCases cover unusual Go types and schemes in the fake client.
func fakeTypeCases() []testCase {
	return inArea("fake client", []testCase{
		{name: "a status in an embedded struct", run: embeddedStatus},
		{name: "types that embed Unstructured", run: embeddedUnstructured},
		{name: "a kind that is registered as metadata", run: kindRegisteredAsMetadata},
		{name: "an apply with defaulting functions in the scheme", run: applyIgnoresDefaulting},
		{name: "a subresource of an aggregated API", run: unknownSubresource},
	})
}

// SpecAndStatus is a struct that several kinds may share by embedding it.
type SpecAndStatus struct {
	Spec   numberHolder `json:"spec"`
	Status numberHolder `json:"status"`
}

type numberHolder struct {
	N int `json:"n"`
}

// embeddingWidget has its spec and status in an embedded struct.
type embeddingWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	SpecAndStatus     `json:",inline"`
}

func (e *embeddingWidget) DeepCopyObject() runtime.Object {
	return &embeddingWidget{e.TypeMeta, *e.DeepCopy(), e.SpecAndStatus}
}

// fakeWithWidgetType returns a builder whose scheme has only the kind Widget, with the Go type of
// obj.
func fakeWithWidgetType(obj runtime.Object) *fake.ClientBuilder {
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind, obj)
	return fake.NewClientBuilder().WithScheme(s)
}

// storedJSON reads the object ns/a into obj, and returns it as JSON.
func storedJSON(t *testing.T, c client.Client, obj client.Object) string {
	t.Helper()
	must(t, c.Get(t.Context(), objectKey("ns", "a"), obj))
	return toJSON(t, obj)
}

// embeddedStatus checks that the status is found in an embedded struct. Each write sends a new spec
// and a new status, of which only one must be stored.
func embeddedStatus(t *testing.T, o *outcome) {
	obj := &embeddingWidget{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
	c := fakeWithWidgetType(obj).WithObjects(obj).WithStatusSubresource(obj).Build()

	obj.Spec.N, obj.Status.N = 1, 1
	o.expect(t, "status update", c.Status().Update(t.Context(), obj), "ok")
	o.expect(t, "stored", storedJSON(t, c, obj), containing{`"spec":{"n":0},"status":{"n":1}`})

	obj.Spec.N, obj.Status.N = 2, 2
	o.expect(t, "update", c.Update(t.Context(), obj), "ok")
	o.expect(t, "stored", storedJSON(t, c, obj), containing{`"spec":{"n":2},"status":{"n":1}`})

	patch := mergePatch(`{"spec":{"n":3},"status":{"n":3}}`)
	o.expect(t, "status patch", c.Status().Patch(t.Context(), obj, patch), "ok")
	o.expect(t, "stored", storedJSON(t, c, obj), containing{`"spec":{"n":2},"status":{"n":3}`})
}

// embeddedUnstructured checks that Get and List can read into such types.
func embeddedUnstructured(t *testing.T, o *outcome) {
	type objectWrapper struct{ unstructured.Unstructured }
	type listWrapper struct{ unstructured.UnstructuredList }
	c := newFake().Build()
	must(t, c.Create(t.Context(), widget("ns", "a")))

	obj := &objectWrapper{*widget("ns", "a")}
	o.expect(t, "stored", storedJSON(t, c, obj), containing{`"resourceVersion":"1"`})

	// controller-runtime needs one plain List first, to register the kind of the list.
	list := &listWrapper{}
	list.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("WidgetList"))
	must(t, c.List(t.Context(), &list.UnstructuredList))
	list.Items = nil

	o.expect(t, "list", c.List(t.Context(), list), "ok")
	o.expect(t, "items", named(list.Items), "[a]")
}

// kindRegisteredAsMetadata checks that the spec is stored although the registered type has none.
func kindRegisteredAsMetadata(t *testing.T, o *outcome) {
	c := fakeWithWidgetType(&metav1.PartialObjectMetadata{}).WithObjects(widget("ns", "a")).Build()

	o.expect(t, "stored", storedJSON(t, c, widget("", "")), containing{`"spec":{"size":1}`})
}

// applyIgnoresDefaulting checks that the scheme's defaults, here "immutable", are not stored.
func applyIgnoresDefaulting(t *testing.T, o *outcome) {
	c := newFake().Build()
	c.Scheme().AddTypeDefaultingFunc(&corev1.ConfigMap{}, func(obj any) {
		obj.(*corev1.ConfigMap).Immutable = new(true)
	})

	o.expect(t, "apply", c.Apply(t.Context(), applied("ns", "1"), client.FieldOwner("me")), "ok")
	o.expect(t, "stored", storedJSON(t, c, &corev1.ConfigMap{}),
		`{"metadata":{"name":"a","namespace":"ns","resourceVersion":"1"},"data":{"key":"1"}}`)
}

// unknownSubresource checks that an update of an unknown subresource writes the status, and a patch
// of one writes the spec.
func unknownSubresource(t *testing.T, o *outcome) {
	obj := &embeddingWidget{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
	c := fakeWithWidgetType(obj).WithObjects(obj).WithStatusSubresource(obj).Build()

	obj.Spec.N, obj.Status.N = 1, 1
	o.expect(t, "update", c.SubResource("progress").Update(t.Context(), obj), "ok")
	o.expect(t, "patch", c.SubResource("binding").Patch(t.Context(), obj, mergePatch(`{"spec":{"n":2}}`)), "ok")

	o.expect(t, "stored", storedJSON(t, c, obj), containing{`"spec":{"n":2},"status":{"n":1}`})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// listWith is a list with any type of items.
type listWith[T any] struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []T
}

func (*listWith[T]) DeepCopyObject() runtime.Object { panic("not needed") }

func TestListWithEachTypeOfItems(t *testing.T) {
	list := func(into client.ObjectList) error {
		s, mouse := runtime.NewScheme(), manifest(mouseKind, "data: {k: not base64}")
		s.AddKnownTypeWithName(apiutil.ListKind(mouse.GroupVersionKind()), into)
		return NewClientBuilder().WithScheme(s).WithObjects(mouse).Build().List(t.Context(), into)
	}
	pointers := &listWith[*corev1.ConfigMap]{}
	must(t, list(pointers))
	equal(t, "items", text(pointers.Items), `[{"metadata":{"name":"x","namespace":"a","resourceVersion":"999"},"data":{"k":"not base64"}}]`)
	for says, into := range map[string]client.ObjectList{
		"base64": &listWith[corev1.Secret]{}, "not a runtime.Object": &listWith[string]{}, "Items": &metav1.Status{},
	} {
		err := list(into)
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%T: got %v", into, err)
		}
	}
}

func TestUnstructuredObjectsOfATrackerAreReadAsTyped(t *testing.T) {
	ctx, tracker := t.Context(), newTracker()
	c := NewClientBuilder().WithObjectTracker(tracker).Build()
	must(t, tracker.Add(manifest("v1 ConfigMap", "data: {k: v}")))
	used := cm("a", "x")
	must(t, c.Get(ctx, client.ObjectKeyFromObject(used), used))
	equal(t, "object", text(used), `{"metadata":{"name":"x","namespace":"a"},"data":{"k":"v"}}`)

	w, err := c.Watch(ctx, &corev1.PodList{})
	must(t, err)
	pod := manifest("v1 Pod", "spec: 5")
	must(t, tracker.Add(pod))
	event := <-w.ResultChan()
	equal(t, "event", event.Type, watch.Error)
	for name, err := range map[string]error{
		"Watch":         apierrors.FromObject(event.Object),
		"Get":           c.Get(ctx, client.ObjectKeyFromObject(pod), &corev1.Pod{}),
		"status.Get":    c.SubResource("status").Get(ctx, pod, &corev1.Pod{}),
		"status.Update": c.Status().Update(ctx, manifest("v1 Pod", "")),
	} {
		if err == nil || !strings.Contains(err.Error(), "cannot unmarshal") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestCallersGetCopies(t *testing.T) {
	partial := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}}
	c := NewFakeClient(manifest("v1 Pod", "metadata: {labels: {a: b}}"))
	for _, obj := range []client.Object{&corev1.Pod{}, partial} {
		must(t, c.Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "x"}, obj))
		obj.GetLabels()["a"] = "changed"
		equal(t, fmt.Sprintf("%T", obj), storedAt(t, c, "v1 Pod", "metadata.labels"), `{"a":"b"}`)
	}
}

func TestOnlyADryRunKeepsTheKindOfATypedObject(t *testing.T) {
	c, obj := NewFakeClient(), cm("a", "x")
	obj.APIVersion, obj.Kind = "v1", "ConfigMap"
	must(t, c.Create(t.Context(), obj, client.DryRunAll))
	equal(t, "after the dry run", obj.TypeMeta, metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"})
	must(t, c.Create(t.Context(), obj))
	equal(t, "after the write", obj.TypeMeta, metav1.TypeMeta{})
}

func TestWritesAddNoZeroValuesToAnUnstructuredObject(t *testing.T) {
	const spec = "spec: {containers: [{name: a}, {name: b}], overhead: {cpu: 1000m}, unknown: 1}"
	for kind, want := range map[string]string{
		"v1 Pod": `spec: {containers: [{name: a}, {name: b}], overhead: {cpu: "1"}}`, mouseKind: spec,
	} {
		s, obj := runtime.NewScheme(), manifest(kind, spec+", metadata: {unknown: 1}")
		s.AddKnownTypeWithName(obj.GroupVersionKind(), &corev1.Pod{})
		c := NewClientBuilder().WithScheme(s).WithStatusSubresource(obj).Build()
		must(t, c.Create(t.Context(), obj))
		equal(t, "created "+kind, text(obj), text(manifest(kind, want+`, metadata: {resourceVersion: "1"}`)))

		// The response has the stored spec again.
		obj.Object["status"] = map[string]any{"phase": "Running"}
		must(t, unstructured.SetNestedField(obj.Object, "node", "spec", "nodeName"))
		must(t, c.Status().Update(t.Context(), obj))
		want += ", status: {phase: Running}"
		equal(t, "status of "+kind, text(obj), text(manifest(kind, want+`, metadata: {resourceVersion: "2"}`)))

		delete(obj.Object, "status")
		must(t, c.Update(t.Context(), obj))
		equal(t, "updated "+kind, text(obj), text(manifest(kind, want+`, metadata: {resourceVersion: "3"}`)))
	}
}

func TestStrictUpdateRejectsOnlyFieldsThatAGoTypeLacks(t *testing.T) {
	for obj, want := range map[*unstructured.Unstructured]metav1.StatusReason{
		manifest("v1 Pod", "unknown: 1"): metav1.StatusReasonBadRequest, manifest("v1 Pod", scheduled): "",
		manifest(mouseKind, "unknown: 1"): "",
	} {
		c, strict := NewClientBuilder().WithObjects(obj).WithStatusSubresource(obj).Build(), client.FieldValidation("Strict")
		failsWith(t, text(obj), c.Update(t.Context(), obj, strict), want)
		failsWith(t, "status of "+text(obj), c.Status().Update(t.Context(), obj, strict), want)
	}
}

func TestKindThatIsRegisteredAsMetadataKeepsItsContent(t *testing.T) {
	s, obj := runtime.NewScheme(), manifest(mouseKind, "spec: 1")
	s.AddKnownTypeWithName(obj.GroupVersionKind(), &metav1.PartialObjectMetadata{})
	c := NewClientBuilder().WithScheme(s).WithObjects(obj).Build()
	equal(t, "spec", storedAt(t, c, mouseKind, "spec"), "1")
	equal(t, "scheme", c.Scheme(), s)
}

// readOnly is an object that rejects a response, and a resourceVersion.
type readOnly struct{ *unstructured.Unstructured }

func (*readOnly) UnmarshalJSON([]byte) error { return errBroken }
func (*readOnly) SetResourceVersion(string)  { panic("the object was changed") }

func TestErrorOfAnObjectsDecoderReachesTheCaller(t *testing.T) {
	c, obj := NewFakeClient(), &readOnly{widget("a", "w")}
	equal(t, "Create", errors.Is(c.Create(t.Context(), obj), errBroken), true)
	equal(t, "Update", errors.Is(c.Update(t.Context(), obj), errBroken), true)
}

// Parallel tests may share such an object.
func TestBuildDoesNotWriteToAnObjectWithAVersion(t *testing.T) {
	c := NewFakeClient(&readOnly{manifest(mouseKind, `metadata: {resourceVersion: "7"}`)})
	equal(t, "resourceVersion", storedAt(t, c, mouseKind, "metadata.resourceVersion"), `"7"`)
}

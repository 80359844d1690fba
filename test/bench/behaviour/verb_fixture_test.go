// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// This file has the Go types with which verb_cases_test.go calls each verb of the client.

// verbKind is a small kind with a status subresource, and the JSON that the cases write to it.
type verbKind struct {
	schema.GroupVersionKind
	spec, otherSpec, status string
}

var (
	builtinKind = verbKind{
		GroupVersionKind: corev1.SchemeGroupVersion.WithKind("ResourceQuota"),
		spec:             `{"spec":{"hard":{"pods":"1"}}}`,
		otherSpec:        `{"spec":{"hard":{"pods":"2"}}}`,
		status:           `{"status":{"used":{"pods":"1"}}}`,
	}
	customKind = verbKind{
		GroupVersionKind: widgetKind,
		spec:             `{"spec":{"size":1}}`,
		otherSpec:        `{"spec":{"size":9007199254740993}}`, // a float64 would round this
		status:           `{"status":{"ready":true}}`,
	}
)

// verbTypedWidget is a custom resource with a Go type.
type verbTypedWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Size int64 `json:"size,omitempty"`
	} `json:"spec,omitzero"`
	Status struct {
		Ready bool `json:"ready,omitempty"`
	} `json:"status,omitzero"`
}

func (w *verbTypedWidget) DeepCopyObject() runtime.Object {
	out := *w
	w.DeepCopyInto(&out.ObjectMeta)
	return &out
}

type verbTypedWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []verbTypedWidget `json:"items"`
}

func (l *verbTypedWidgetList) DeepCopyObject() runtime.Object { return new(*l) }

// These types embed an unstructured object or list beside a field of their own, which the client
// must not reset. The objectTracker reads it through ownField.
type (
	pointerWrapper struct {
		*unstructured.Unstructured
		own string
	}
	valueWrapper struct {
		unstructured.Unstructured
		own string
	}
	pointerListWrapper struct {
		*unstructured.UnstructuredList
		own string
	}
	valueListWrapper struct {
		unstructured.UnstructuredList
		own string
	}
)

func (w *pointerWrapper) ownField() string      { return w.own }
func (w *valueWrapper) ownField() string        { return w.own }
func (w *pointerListWrapper) ownField() string  { return w.own }
func (w *valueListWrapper) ownField() string    { return w.own }
func (w *pointerWrapper) IsApplyConfiguration() {}

// A representation is a kind together with the Go types that hold it.
type representation struct {
	name         string
	kind         verbKind
	empty        func() (client.Object, client.ObjectList)
	typed        bool // the scheme knows the types, so they need no TypeMeta
	metadataOnly bool
	canApply     bool // there is a corresponding apply configuration
}

func representations() []representation {
	quotas := func() (client.Object, client.ObjectList) {
		return &corev1.ResourceQuota{}, &corev1.ResourceQuotaList{}
	}
	widgets := func() (client.Object, client.ObjectList) {
		return &verbTypedWidget{}, &verbTypedWidgetList{}
	}
	untyped := func() (client.Object, client.ObjectList) {
		return &unstructured.Unstructured{}, &unstructured.UnstructuredList{}
	}
	metadata := func() (client.Object, client.ObjectList) {
		return &metav1.PartialObjectMetadata{}, &metav1.PartialObjectMetadataList{}
	}
	pointerWrappers := func() (client.Object, client.ObjectList) {
		return &pointerWrapper{Unstructured: &unstructured.Unstructured{}, own: "kept"},
			&pointerListWrapper{UnstructuredList: &unstructured.UnstructuredList{}, own: "kept"}
	}
	valueWrappers := func() (client.Object, client.ObjectList) {
		return &valueWrapper{own: "kept"}, &valueListWrapper{own: "kept"}
	}
	return []representation{
		{name: "typed", kind: builtinKind, empty: quotas, typed: true, canApply: true},
		{name: "unstructured", kind: builtinKind, empty: untyped, canApply: true},
		{name: "metadata", kind: builtinKind, empty: metadata, metadataOnly: true},
		{name: "custom, typed", kind: customKind, empty: widgets, typed: true},
		{name: "custom, unstructured", kind: customKind, empty: untyped, canApply: true},
		{name: "custom, metadata", kind: customKind, empty: metadata, metadataOnly: true},
		{name: "embeds *Unstructured", kind: customKind, empty: pointerWrappers, canApply: true},
		{name: "embeds Unstructured", kind: builtinKind, empty: valueWrappers},
	}
}

// A verbFixture has a client whose field owner is "me", and tracks the object "a" in a new
// namespace.
type verbFixture struct {
	*objectTracker
	representation
	ctx    context.Context
	client client.WithWatch
}

func newVerbFixture(t *testing.T, o *outcome, rep representation) *verbFixture {
	s := runtime.NewScheme()
	must(t, corev1.AddToScheme(s))
	s.AddKnownTypeWithName(widgetKind, &verbTypedWidget{})
	s.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &verbTypedWidgetList{})
	metav1.AddToGroupVersion(s, widgetKind.GroupVersion())
	c, err := client.NewWithWatch(server, client.Options{Scheme: s, FieldOwner: "me"})
	must(t, err)

	tracker := trackObject(t, o, namespace(t), rep.kind.GroupVersionKind)
	return &verbFixture{objectTracker: tracker, representation: rep, ctx: t.Context(), client: c}
}

// newObject returns the object "a" with nothing but its key and the given JSON.
func (f *verbFixture) newObject(fragments ...string) client.Object {
	obj, _ := f.empty()
	if !f.typed {
		obj.GetObjectKind().SetGroupVersionKind(f.kind.GroupVersionKind)
	}
	obj.SetNamespace(f.ns)
	obj.SetName("a")
	f.mergeJSON(obj, fragments...)
	return obj
}

// newUnstructured is like newObject, but ignores the representation's Go type.
func (f *verbFixture) newUnstructured(fragments ...string) *unstructured.Unstructured {
	obj := unstructuredStub(f.ns, f.kind.GroupVersion().String(), f.kind.Kind)
	f.mergeJSON(obj, fragments...)
	return obj
}

func (f *verbFixture) newList() client.ObjectList {
	_, list := f.empty()
	if !f.typed {
		list.GetObjectKind().SetGroupVersionKind(f.kind.GroupVersion().WithKind(f.kind.Kind + "List"))
	}
	return list
}

// mergeJSON merges the fragments into obj, as far as its Go type has the fields.
func (f *verbFixture) mergeJSON(obj client.Object, fragments ...string) {
	for _, fragment := range fragments {
		if u, ok := obj.(runtime.Unstructured); ok {
			var fields map[string]any
			must(f.t, utiljson.Unmarshal([]byte(fragment), &fields))
			mergeFields(u.UnstructuredContent(), fields)
		} else {
			must(f.t, json.Unmarshal([]byte(fragment), obj))
		}
	}
}

// createAndGet has another client create "a" with the kind's spec and the given JSON. It returns
// the object as the client under test reads it.
func (f *verbFixture) createAndGet(fragments ...string) client.Object {
	manifest := f.newUnstructured(append(fragments, f.kind.spec)...)
	_, err := f.direct.Create(f.ctx, manifest, metav1.CreateOptions{FieldManager: "other"})
	must(f.t, err)
	f.refresh()

	obj := f.newObject()
	must(f.t, f.client.Get(f.ctx, client.ObjectKeyFromObject(obj), obj))
	return obj
}

// expectList checks the names in a list. It records the list's own fields, and how each item
// differs from its stored object.
func (f *verbFixture) expectList(label string, list client.ObjectList, listErr error, wantNames string) {
	f.t.Helper()
	if got := items(f.t, list); got != wantNames {
		f.t.Errorf("%s: got the items %s, want %s (error: %v)", label, got, wantNames, listErr)
	}

	fields := fieldsOf(f.t, list)
	delete(fields, "items")
	details := verdict(listErr) + " " + diffFields(nil, fields)
	must(f.t, meta.EachListItem(list, func(item runtime.Object) error {
		name := item.(client.Object).GetName()
		stored, err := f.direct.Get(f.ctx, name, metav1.GetOptions{})
		if err == nil {
			details += ", " + name + " " + diffFields(fieldsOf(f.t, stored), fieldsOf(f.t, item))
		}
		return err
	}))
	f.outcome.note(label, details)
}

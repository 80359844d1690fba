// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	coreapply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// verbKind is a small kind with a status, and the JSON of what the cases write.
type verbKind struct {
	schema.GroupVersionKind
	spec, otherSpec, status string
}

var (
	verbQuota = verbKind{corev1.SchemeGroupVersion.WithKind("ResourceQuota"),
		`{"spec":{"hard":{"pods":"1"}}}`, `{"spec":{"hard":{"pods":"2"}}}`, `{"status":{"used":{"pods":"1"}}}`}
	verbWidget = verbKind{widgetKind, `{"spec":{"size":1}}`, `{"spec":{"size":9007199254740993}}`, `{"status":{"ready":true}}`}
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

// These types embed an unstructured object or list beside a field of their own.
type (
	verbByPointer struct {
		*unstructured.Unstructured
		own string
	}
	verbByValue struct {
		unstructured.Unstructured
		own string
	}
	verbListByPointer struct {
		*unstructured.UnstructuredList
		own string
	}
	verbListByValue struct {
		unstructured.UnstructuredList
		own string
	}
)

func (v *verbByPointer) ownField() string      { return v.own }
func (v *verbByValue) ownField() string        { return v.own }
func (v *verbListByPointer) ownField() string  { return v.own }
func (v *verbListByValue) ownField() string    { return v.own }
func (v *verbByPointer) IsApplyConfiguration() {}

// A verbSubject is a kind in one form, with functions that return an empty object and an empty list.
type verbSubject struct {
	name  string
	kind  verbKind
	typed bool
	empty func() (client.Object, client.ObjectList)
}

func verbSubjects() []verbSubject {
	plain := func() (client.Object, client.ObjectList) {
		return &unstructured.Unstructured{}, &unstructured.UnstructuredList{}
	}
	metadata := func() (client.Object, client.ObjectList) {
		return &metav1.PartialObjectMetadata{}, &metav1.PartialObjectMetadataList{}
	}
	return []verbSubject{
		{"typed", verbQuota, true, func() (client.Object, client.ObjectList) { return &corev1.ResourceQuota{}, &corev1.ResourceQuotaList{} }},
		{"unstructured", verbQuota, false, plain},
		{"metadata", verbQuota, false, metadata},
		{"custom, typed", verbWidget, true, func() (client.Object, client.ObjectList) { return &verbTypedWidget{}, &verbTypedWidgetList{} }},
		{"custom, unstructured", verbWidget, false, plain},
		{"custom, metadata", verbWidget, false, metadata},
		{"embeds *Unstructured", verbWidget, false, func() (client.Object, client.ObjectList) {
			return &verbByPointer{&unstructured.Unstructured{}, "kept"}, &verbListByPointer{&unstructured.UnstructuredList{}, "kept"}
		}},
		{"embeds Unstructured", verbQuota, false, func() (client.Object, client.ObjectList) {
			return &verbByValue{own: "kept"}, &verbListByValue{own: "kept"}
		}},
	}
}

// A verbRun is one verb with one subject.
type verbRun struct {
	*wholeObject
	verbSubject
	ctx context.Context
	c   client.WithWatch
}

func newVerbRun(t *testing.T, o *outcome, s verbSubject) *verbRun {
	known := runtime.NewScheme()
	must(t, corev1.AddToScheme(known))
	known.AddKnownTypeWithName(widgetKind, &verbTypedWidget{})
	known.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &verbTypedWidgetList{})
	metav1.AddToGroupVersion(known, widgetKind.GroupVersion())
	c, err := client.NewWithWatch(server, client.Options{Scheme: known, FieldOwner: "me"})
	must(t, err)
	return &verbRun{followWhole(t, o, namespace(t), s.kind.GroupVersionKind), s, t.Context(), c}
}

// object returns the object "a" with nothing but its key and the given JSON.
func (r *verbRun) object(edits ...string) client.Object {
	obj, _ := r.empty()
	if !r.typed {
		obj.GetObjectKind().SetGroupVersionKind(r.kind.GroupVersionKind)
	}
	obj.SetNamespace(r.ns)
	obj.SetName("a")
	return r.edit(obj, edits...)
}

func (r *verbRun) list() client.ObjectList {
	_, list := r.empty()
	if !r.typed {
		list.GetObjectKind().SetGroupVersionKind(r.kind.GroupVersion().WithKind(r.kind.Kind + "List"))
	}
	return list
}

// edit merges JSON into obj, as far as its form has the fields.
func (r *verbRun) edit(obj client.Object, edits ...string) client.Object {
	for _, text := range edits {
		if u, ok := obj.(runtime.Unstructured); ok {
			var fields map[string]any
			must(r.t, utiljson.Unmarshal([]byte(text), &fields))
			verbMerge(u.UnstructuredContent(), fields)
		} else {
			must(r.t, json.Unmarshal([]byte(text), obj))
		}
	}
	return obj
}

func verbMerge(into, fields map[string]any) {
	for key, value := range fields {
		old, wasObject := into[key].(map[string]any)
		if inner, isObject := value.(map[string]any); wasObject && isObject {
			verbMerge(old, inner)
		} else {
			into[key] = value
		}
	}
}

// document is like object, but always unstructured.
func (r *verbRun) document(edits ...string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(r.kind.GroupVersionKind)
	u.SetNamespace(r.ns)
	u.SetName("a")
	r.edit(u, edits...)
	return u
}

// seed creates the object without the tested library, and reads it with it.
func (r *verbRun) seed(edits ...string) client.Object {
	_, err := r.truth.Create(r.ctx, r.document(append(edits, r.kind.spec)...), metav1.CreateOptions{FieldManager: "other"})
	must(r.t, err)
	r.look()
	obj := r.object()
	must(r.t, r.c.Get(r.ctx, client.ObjectKeyFromObject(obj), obj))
	return obj
}

// listed records a list: its own fields, and how each item differs from its stored object.
func (r *verbRun) listed(name string, list client.ObjectList, err error) {
	fields := wholeFields(r.t, list)
	delete(fields, "items")
	seen := verdict(err) + " " + wholeDifferences(nil, fields)
	must(r.t, meta.EachListItem(list, func(item runtime.Object) error {
		name := item.(client.Object).GetName()
		stored, err := r.truth.Get(r.ctx, name, metav1.GetOptions{})
		if err == nil {
			seen += ", " + name + " " + wholeDifferences(wholeFields(r.t, stored), wholeFields(r.t, item))
		}
		return err
	}))
	r.o.note(name, seen)
}

// patches runs the plain cases of a patch that is computed from two objects.
func (r *verbRun) patches(from func(client.Object) client.Patch) {
	obj := r.seed(verbLabel)
	patch := func(name string, change func(), opts ...client.PatchOption) {
		before := obj.DeepCopyObject().(client.Object)
		change()
		r.step(name, obj, r.c.Patch(r.ctx, obj, from(before), opts...))
	}
	patch("unchanged", func() {})
	patch("changed", func() { r.edit(obj, verbFinalizer, r.kind.otherSpec) })
	patch("second call", func() { obj.SetLabels(nil) })
	patch("dry run", func() { r.edit(obj, verbLabel) }, client.DryRunAll)
}

// applies runs the plain cases of an apply. apply sends a document, and returns what has got the response.
func (r *verbRun) applies(apply func(doc *unstructured.Unstructured, status bool, opts client.ApplyOptions) (any, error)) {
	step := func(name string, status bool, opts client.ApplyOptions, edits ...string) {
		caller, err := apply(r.document(edits...), status, opts)
		r.step(name, caller, err)
	}
	step("dry run", false, client.ApplyOptions{DryRun: []string{metav1.DryRunAll}}, r.kind.spec)
	step("new", false, client.ApplyOptions{}, r.kind.spec, verbLabel)
	step("unchanged", false, client.ApplyOptions{}, r.kind.spec, verbLabel)
	step("changed", false, client.ApplyOptions{}, r.kind.otherSpec)
	step("another owner", false, client.ApplyOptions{FieldManager: "other"}, r.kind.spec)
	step("by force", false, client.ApplyOptions{FieldManager: "other", Force: new(true)}, r.kind.spec)
	step("status", true, client.ApplyOptions{}, r.kind.status)
	step("empty", false, client.ApplyOptions{FieldManager: "third"})
}

const (
	verbLabel     = `{"metadata":{"labels":{"l":"1"}}}`
	verbFinalizer = `{"metadata":{"finalizers":["example.com/f"]}}`
)

func verbRaw(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }

// verbTable has the plain cases of each verb.
var verbTable = map[string]func(r *verbRun){
	"get": func(r *verbRun) {
		obj := r.object()
		key := client.ObjectKeyFromObject(obj)
		r.step("absent", obj, r.c.Get(r.ctx, key, obj))
		r.seed()
		r.step("present", obj, r.c.Get(r.ctx, key, obj))
		r.step("second call", obj, r.c.Get(r.ctx, key, r.edit(obj, verbLabel, r.kind.status)))
	},
	"list": func(r *verbRun) {
		list, in := r.list(), client.InNamespace(r.ns)
		r.listed("empty", list, r.c.List(r.ctx, list, in))
		r.seed(verbLabel)
		_, err := r.truth.Create(r.ctx, r.document(`{"metadata":{"name":"b"}}`), metav1.CreateOptions{FieldManager: "other"})
		must(r.t, err)
		r.listed("by label", list, r.c.List(r.ctx, list, in, client.MatchingLabels{"l": "1"}))
		r.listed("first page", list, r.c.List(r.ctx, list, in, client.Limit(1)))
		r.listed("last page", list, r.c.List(r.ctx, list, in, client.Limit(1), client.Continue(list.GetContinue())))
		r.listed("no match", list, r.c.List(r.ctx, list, in, client.MatchingFields{"metadata.name": "c"}))
	},
	"create": func(r *verbRun) {
		obj := r.object()
		r.step("empty, dry run", obj, r.c.Create(r.ctx, obj, client.DryRunAll))
		obj = r.object(r.kind.spec, r.kind.status)
		r.step("new", obj, r.c.Create(r.ctx, obj))
		obj = r.object(verbLabel)
		r.step("second call", obj, r.c.Create(r.ctx, obj))
	},
	"update": func(r *verbRun) {
		obj := r.seed()
		version := obj.GetResourceVersion()
		r.step("unchanged", obj, r.c.Update(r.ctx, obj))
		r.step("changed", obj, r.c.Update(r.ctx, r.edit(obj, r.kind.otherSpec, r.kind.status)))
		r.step("dry run", obj, r.c.Update(r.ctx, r.edit(obj, verbLabel), client.DryRunAll))
		r.step("second call", obj, r.c.Update(r.ctx, obj))
		current := obj.GetResourceVersion()
		obj.SetResourceVersion(version)
		r.step("old version", obj, r.c.Update(r.ctx, obj))
		obj = r.object()
		obj.SetResourceVersion(current)
		r.step("empty", obj, r.c.Update(r.ctx, obj))
	},
	"merge patch": func(r *verbRun) { r.patches(client.MergeFrom) },
	"strategic patch": func(r *verbRun) {
		r.patches(func(from client.Object) client.Patch { return client.StrategicMergeFrom(from) })
	},
	"raw patch": func(r *verbRun) {
		obj := r.object()
		r.step("absent", obj, r.c.Patch(r.ctx, obj, verbRaw(verbLabel)))
		r.seed()
		r.step("empty", obj, r.c.Patch(r.ctx, obj, verbRaw(`{}`)))
		r.step("changed", obj, r.c.Patch(r.ctx, obj, verbRaw(r.kind.otherSpec)))
		r.step("JSON patch", obj, r.c.Patch(r.ctx, obj, client.RawPatch(types.JSONPatchType, []byte(`[{"op":"remove","path":"/spec"}]`))))
		r.step("whole object", obj, r.c.Patch(r.ctx, r.edit(obj, verbLabel), client.Merge))
	},
	"apply as a patch": func(r *verbRun) {
		r.applies(func(doc *unstructured.Unstructured, status bool, opts client.ApplyOptions) (any, error) {
			data, err := doc.MarshalJSON()
			must(r.t, err)
			obj, patch := r.object(), client.RawPatch(types.ApplyPatchType, data)
			options := client.PatchOptions{DryRun: opts.DryRun, Force: opts.Force, FieldManager: opts.FieldManager}
			if status {
				return obj, r.c.Status().Patch(r.ctx, obj, patch, &client.SubResourcePatchOptions{PatchOptions: options})
			}
			return obj, r.c.Patch(r.ctx, obj, patch, &options)
		})
	},
	"update the status": func(r *verbRun) {
		obj := r.seed()
		r.step("unchanged", obj, r.c.Status().Update(r.ctx, obj))
		r.step("dry run", obj, r.c.Status().Update(r.ctx, r.edit(obj, r.kind.status), client.DryRunAll))
		r.step("changed", obj, r.c.Status().Update(r.ctx, r.edit(obj, r.kind.otherSpec)))
		r.step("second call", obj, r.c.Status().Update(r.ctx, obj))
	},
	"patch the status": func(r *verbRun) {
		obj := r.seed()
		before := obj.DeepCopyObject().(client.Object)
		r.step("unchanged", obj, r.c.Status().Patch(r.ctx, obj, client.MergeFrom(before)))
		r.step("dry run", obj, r.c.Status().Patch(r.ctx, obj, verbRaw(r.kind.status), client.DryRunAll))
		r.step("changed", obj, r.c.Status().Patch(r.ctx, r.edit(obj, r.kind.otherSpec), client.MergeFrom(before)))
		r.step("second call", obj, r.c.Status().Patch(r.ctx, obj, verbRaw(r.kind.status)))
	},
	"delete": func(r *verbRun) {
		obj := r.seed(verbFinalizer)
		r.step("dry run", obj, r.c.Delete(r.ctx, obj, client.DryRunAll))
		r.step("with a finalizer", obj, r.c.Delete(r.ctx, obj))
		r.step("second call", obj, r.c.Delete(r.ctx, obj))
		r.step("last finalizer", obj, r.c.Patch(r.ctx, obj, verbRaw(`{"metadata":{"finalizers":null}}`)))
		r.step("absent", obj, r.c.Delete(r.ctx, obj))
		obj = r.seed()
		r.step("at once", obj, r.c.Delete(r.ctx, obj))
	},
	"delete all of": func(r *verbRun) {
		obj, in := r.seed(verbLabel), client.InNamespace(r.ns)
		r.step("no match", obj, r.c.DeleteAllOf(r.ctx, obj, in, client.MatchingLabels{"l": "2"}))
		r.step("dry run", obj, r.c.DeleteAllOf(r.ctx, obj, in, client.DryRunAll))
		r.step("match", obj, r.c.DeleteAllOf(r.ctx, obj, in, client.MatchingLabels{"l": "1"}))
		r.step("second call", obj, r.c.DeleteAllOf(r.ctx, obj, in))
	},
	"watch": func(r *verbRun) {
		events, err := r.c.Watch(r.ctx, r.list(), client.InNamespace(r.ns), &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}})
		must(r.t, err)
		defer events.Stop()
		next := func() {
			select {
			case e := <-events.ResultChan():
				r.step(fmt.Sprintf("%s %T", e.Type, e.Object), e.Object, nil)
			case <-time.After(timeout):
				r.t.Fatal("no event")
			}
		}
		obj := r.seed()
		next()
		must(r.t, r.c.Patch(r.ctx, obj, verbRaw(verbLabel)))
		next()
		must(r.t, r.c.Delete(r.ctx, obj))
		next()
	},
}

// verbDifferences quotes compat/differences.md for the cases in which the libraries differ.
var verbDifferences = map[string]string{
	"watch (metadata)":         "the objects of a metadata watch have their kind",
	"watch (custom, metadata)": "the objects of a metadata watch have their kind",
}

// verbCases runs each verb in each form through the API server, and compares whole objects.
func verbCases() (cases []testCase) {
	add := func(verb string, s verbSubject, run func(*verbRun)) {
		name := verb + " (" + s.name + ")"
		cases = append(cases, testCase{"client", "whole objects: " + name, verbDifferences[name], func(t *testing.T, o *outcome) {
			if tried(func() { run(newVerbRun(t, o, s)) }) != "ok" {
				t.Error("panic after: ", o)
			}
		}})
	}
	for _, s := range verbSubjects() {
		for verb, run := range verbTable {
			add(verb, s, run)
		}
		if slices.Contains([]string{"typed", "unstructured", "custom, unstructured", "embeds *Unstructured"}, s.name) {
			add("apply", s, func(r *verbRun) { r.applies(r.applyConfiguration) })
		}
	}
	return cases
}

// applyConfiguration applies a document as an apply configuration of the subject's form.
func (r *verbRun) applyConfiguration(doc *unstructured.Unstructured, status bool, opts client.ApplyOptions) (any, error) {
	config := client.ApplyConfigurationFromUnstructured(doc)
	switch r.object().(type) {
	case *corev1.ResourceQuota:
		config = &coreapply.ResourceQuotaApplyConfiguration{}
		must(r.t, runtime.DefaultUnstructuredConverter.FromUnstructured(doc.Object, config))
	case *verbByPointer:
		config = &verbByPointer{doc, "kept"}
	}
	if status {
		return config, r.c.Status().Apply(r.ctx, config, &client.SubResourceApplyOptions{ApplyOptions: opts})
	}
	return config, r.c.Apply(r.ctx, config, &opts)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// These tests cover bugs of controller-runtime that DESIGN.md lists.

// The observer gets the same description of a write for every form of the object.
func TestWriteInEveryForm(t *testing.T) {
	s, o := newServer(t), &testObserver{}
	c := s.client(o.observed())
	for _, form := range []string{"typed", "unstructured", "metadata"} {
		obj := inForm(t, form, corev1.SchemeGroupVersion.WithKind("Pod"))
		_ = c.Delete(t.Context(), obj) // the server has no such pod
		_ = c.Status().Patch(t.Context(), obj, RawPatch("application/merge-patch+json", []byte(`{}`)))
		kind := corev1.SchemeGroupVersion.WithKind("Pod")
		want := []Write{{Verb: VerbDelete, Form: apiutil.FormOf(obj), GroupVersionKind: kind, Namespace: "a", Name: "p"},
			{Verb: VerbPatch, Form: apiutil.FormOf(obj), GroupVersionKind: kind, SubResource: "status", Namespace: "a", Name: "p", EmptyPatch: true}}
		if !slices.Equal(o.begun, want) {
			t.Errorf("%s: %+v", form, o.begun)
		}
		o.begun = nil
	}
}

// customUnstructured implements runtime.Unstructured.
type customUnstructured struct{ *unstructured.Unstructured }

func (o customUnstructured) DeepCopyObject() runtime.Object {
	return customUnstructured{o.Unstructured.DeepCopy()}
}

// Every type that implements runtime.Unstructured is treated as unstructured, not only apimachinery's.
func TestCustomUnstructuredTypes(t *testing.T) {
	cache := &recordingCache{}
	c := newServer(t).client(Options{Cache: &CacheOptions{Reader: cache}})
	obj := &customUnstructured{inForm(t, "unstructured", widgetKind).(*unstructured.Unstructured)}
	_ = c.Get(t.Context(), ObjectKeyFromObject(obj), obj)
	if len(cache.calls) != 0 {
		t.Errorf("read from the cache: %v", cache.calls)
	}
}

// DeleteAllOf works with read-your-writes.
func TestDeleteAllOfIsObserved(t *testing.T) {
	s, o := newServer(t), &testObserver{}
	c := s.client(o.observed())
	s.respond("DELETE /api/v1/namespaces/a/pods", object(200, &corev1.PodList{TypeMeta: metav1.TypeMeta{Kind: "PodList", APIVersion: "v1"}}))
	if err := c.DeleteAllOf(t.Context(), &corev1.Pod{}, InNamespace("a"), MatchingLabels{"l": "1"}, DisableReadYourWritesConsistency); err != nil {
		t.Fatal(err)
	}
	if w := o.begun[0]; w.Verb != VerbDeleteAllOf || w.Namespace != "a" || !w.DisableReadYourWrites {
		t.Errorf("%+v", w)
	}
}

// The types of k8s.io/api need no registration in the default scheme, but they do in any other scheme.
func TestDefaultScheme(t *testing.T) {
	c := newServer(t).client(Options{})
	if kind, err := c.GroupVersionKindFor(&corev1.PodList{}); err != nil || kind != corev1.SchemeGroupVersion.WithKind("PodList") {
		t.Errorf("%v, %v", kind, err)
	}
	if c.Scheme() != apiutil.DefaultScheme() || c.Scheme().Recognizes(corev1.SchemeGroupVersion.WithKind("Pod")) {
		t.Error("the default scheme has changed")
	}
	if _, err := c.GroupVersionKindFor(&widget{}); !runtime.IsNotRegisteredError(err) {
		t.Errorf("a type of another module: %v", err)
	}
	small := apiutil.SchemeFor(&corev1.Pod{}, corev1.SchemeGroupVersion.WithKind("Pod"), nil)
	if !small.Recognizes(corev1.SchemeGroupVersion.WithKind("Pod")) || small != apiutil.SchemeFor(&corev1.Pod{}, corev1.SchemeGroupVersion.WithKind("Pod"), nil) {
		t.Error("the scheme of a kind is not cached")
	}
	own := widgetScheme()
	if apiutil.SchemeFor(&widget{}, widgetKind, own) != own {
		t.Error("a scheme that knows the kind is not used")
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A field selector uses the builder's indexes. An index can have several values for one object, and
// takes precedence over a built-in field of the same name.
func TestWhatAFieldSelectorSelects(t *testing.T) {
	lettersOfName := func(obj client.Object) []string {
		name := obj.(*unstructured.Unstructured).GetName() // It has the form given to WithIndex.
		obj.SetName("changed")                             // This must not affect the stored object.
		return strings.Split(name, "")
	}
	alwaysIndexed := func(client.Object) []string { return []string{"indexed"} }
	c := NewClientBuilder().
		WithObjects(cm("a", "ab"), cm("a", "bc"), cm("a", "cd")).
		WithIndex(emptyManifest(configMapKind), "letter", lettersOfName).
		WithIndex(&corev1.ConfigMap{}, "metadata.namespace", alwaysIndexed).
		Build()

	tests := []struct{ selector, wantNames string }{
		{selector: "", wantNames: "ab bc cd"},
		{selector: "letter=b", wantNames: "ab bc"},
		{selector: "letter!=b", wantNames: "cd"},
		{selector: "letter=b,letter==c", wantNames: "bc"},
		{selector: "metadata.namespace=indexed", wantNames: "ab bc cd"},
	}
	for _, test := range tests {
		got := listNames(t, c, configMapKind, &client.ListOptions{
			FieldSelector: fields.ParseSelectorOrDie(test.selector),
			Raw:           &metav1.ListOptions{FieldSelector: "letter=overridden"}, // must be ignored
		})

		expect.Equal(t, fmt.Sprintf("selected by %q", test.selector), got, test.wantNames)
	}
}

func TestInvalidSelectorsAreBadRequests(t *testing.T) {
	ctx, c := t.Context(), NewFakeClient(cm("a", "x"))
	invalid := map[string]*metav1.ListOptions{
		"label selector without values":      {LabelSelector: "a in"},
		"field selector without an operator": {FieldSelector: "a"},
	}
	for name, raw := range invalid {
		options := client.ListOptions{Namespace: "a", Raw: raw}

		_, watchErr := c.Watch(ctx, &corev1.ConfigMapList{}, &options)
		listErr := c.List(ctx, &corev1.ConfigMapList{}, &options)
		deleteErr := c.DeleteAllOf(ctx, &corev1.ConfigMap{}, &client.DeleteAllOfOptions{ListOptions: options})

		failsWith(t, name+": Watch", watchErr, metav1.StatusReasonBadRequest)
		failsWith(t, name+": List", listErr, metav1.StatusReasonBadRequest)
		failsWith(t, name+": DeleteAllOf", deleteErr, metav1.StatusReasonBadRequest)
		expect.Equal(t, name+": the ConfigMap still exists", exists(t, c, cm("a", "x")), true)
	}
}

// A continue token stays valid when the object at which the page ended is deleted.
func TestPagesOfAListThatShrinks(t *testing.T) {
	c := NewFakeClient(cm("a", "1"), cm("a", "2"), cm("a", "3"))

	firstPage := mustList(t, c, configMapKind, client.Limit(2))
	expect.Equal(t, "remaining items", firstPage.GetRemainingItemCount(), new(int64(1)))

	// Like the API server, the client does not count the remaining items if there is a selector.
	selected := mustList(t, c, configMapKind, client.Limit(2), client.MatchingFields{"metadata.namespace": "a"})
	expect.Equal(t, "remaining items with a selector", selected.GetRemainingItemCount(), nil)

	nextPage := client.Continue(firstPage.GetContinue())
	must(t, c.Delete(t.Context(), cm("a", "2")))
	expect.Equal(t, "next page after deleting 2", listNames(t, c, configMapKind, nextPage), "3")

	must(t, c.Delete(t.Context(), cm("a", "3")))
	expect.Equal(t, "next page after deleting 3", listNames(t, c, configMapKind, nextPage), "")
}

// The fields that the API server can select on work without WithIndex. An unset field matches "".
func TestBuiltinFieldsNeedNoIndex(t *testing.T) {
	fieldByKind := map[string]string{
		"v1 Secret":    "type",
		"v1 Namespace": "status.phase",
		"v1 Pod":       "spec.nodeName",
	}
	withAndWithoutGoTypes(t, func(t *testing.T, s *runtime.Scheme) {
		for kind, field := range fieldByKind {
			set := manifest(kind, "metadata: {name: set}")
			must(t, unstructured.SetNestedField(set.Object, "value", strings.Split(field, ".")...))
			unset := manifest(kind, "metadata: {name: unset}")
			c := NewClientBuilder().WithScheme(s).WithObjects(set, unset).Build()

			expect.Equal(t, field+"=value", listNames(t, c, kind, client.MatchingFields{field: "value"}), "set")
			expect.Equal(t, field+"=", listNames(t, c, kind, client.MatchingFields{field: ""}), "unset")
		}
	})
}

// listWith is a list with any type of items.
type listWith[T any] struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []T
}

func (*listWith[T]) DeepCopyObject() runtime.Object { panic("not needed") }

// List can fill a list of pointers. For a list type that does not fit, it returns an error.
func TestListWithEachTypeOfItems(t *testing.T) {
	listInto := func(list client.ObjectList) error {
		stored := manifest(customKind, "data: {k: not base64}") // fits a ConfigMap, but not a Secret
		s := runtime.NewScheme()
		s.AddKnownTypeWithName(apiutil.ListKind(stored.GroupVersionKind()), list)
		return NewClientBuilder().WithScheme(s).WithObjects(stored).Build().List(t.Context(), list)
	}

	pointers := &listWith[*corev1.ConfigMap]{}
	must(t, listInto(pointers))
	expectJSON(t, "items that are pointers", pointers.Items,
		`[{"metadata":{"name":"x","namespace":"a","resourceVersion":"999"},"data":{"k":"not base64"}}]`)

	err := listInto(&listWith[corev1.Secret]{})
	expect.Contains(t, "error for items that cannot be decoded", fmt.Sprint(err), "base64")

	err = listInto(&listWith[string]{})
	expect.Contains(t, "error for items that are not objects", fmt.Sprint(err), "not a runtime.Object")

	err = listInto(&metav1.Status{})
	expect.Contains(t, "error for a list without items", fmt.Sprint(err), "Items")
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Build gives a resourceVersion to objects that have none. It must leave the others untouched,
// because parallel tests may share them.
func TestBuildDoesNotWriteToAnObjectWithAVersion(t *testing.T) {
	panicsOnWrite := &readOnlyObject{manifest(customKind, `metadata: {resourceVersion: "7"}`)}

	c := NewFakeClient(panicsOnWrite)

	expect.Equal(t, "resourceVersion", storedJSON(t, c, customKind, "metadata.resourceVersion"), `"7"`)
}

// The RESTMapper decides whether the object a/x keeps its namespace, and what errors call it.
func TestMapperDefinesResourceAndScope(t *testing.T) {
	tests := map[string]struct {
		scope             meta.RESTScope
		wantNamespaceJSON string
	}{
		"cluster-scoped": {scope: meta.RESTScopeRoot, wantNamespaceJSON: `null`},
		"namespaced":     {scope: meta.RESTScopeNamespace, wantNamespaceJSON: `"a"`},
	}
	for name, test := range tests {
		mapper := customKindMapper(test.scope) // maps the kind Mouse to "mice"
		c := NewClientBuilder().WithRESTMapper(mapper).WithObjects(emptyManifest(customKind)).Build()

		namespace := storedJSON(t, c, customKind, "metadata.namespace")
		expect.Equal(t, name+": namespace", namespace, test.wantNamespaceJSON)

		err := c.Create(t.Context(), emptyManifest(customKind))
		expect.Equal(t, name+": error", fmt.Sprint(err), `mice.example.com "x" already exists`)
	}
}

// Objects keep the numeric resourceVersions that they were given. By default, any other counts as
// 999. With ListVersions, it is replaced from a counter that continues after the highest number.
func TestVersionsContinueAfterThoseOfTheBuilder(t *testing.T) {
	tests := map[string]struct {
		behaviour                        Behaviour
		wantBuilt, wantUpdated, wantList string
	}{
		"default":      {wantBuilt: "text", wantUpdated: "1000", wantList: ""},
		"ListVersions": {behaviour: ListVersions, wantBuilt: "51", wantUpdated: "52", wantList: "52"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			high, low, nonNumeric := cm("a", "high"), cm("a", "low"), cm("a", "other")
			high.ResourceVersion = "50"
			low.ResourceVersion = "7"
			nonNumeric.ResourceVersion = "text"

			c := NewClientBuilder().WithServerBehaviour(test.behaviour).WithObjects(high, low, nonNumeric).Build()
			expect.Equal(t, "high version", high.ResourceVersion, "50")
			expect.Equal(t, "low version", low.ResourceVersion, "7")
			expect.Equal(t, "non-numeric version", nonNumeric.ResourceVersion, test.wantBuilt)

			must(t, c.Update(t.Context(), nonNumeric))
			expect.Equal(t, "version after Update", nonNumeric.ResourceVersion, test.wantUpdated)
			expect.Equal(t, "version of a list", mustList(t, c, configMapKind).GetResourceVersion(), test.wantList)
		})
	}
}

// A second call of a builder method adds to the first instead of replacing it.
func TestCallsOfTheBuilderAddUp(t *testing.T) {
	listOfOne := func(name string) *corev1.ConfigMapList {
		return &corev1.ConfigMapList{Items: []corev1.ConfigMap{*cm("a", name)}}
	}
	firstKind, secondKind := emptyManifest(customKind), widget("a", "w")

	c := NewClientBuilder().
		WithObjects(cm("a", "1")).
		WithLists(listOfOne("2"), listOfOne("3")).
		WithRuntimeObjects(listOfOne("4")).
		WithObjects(firstKind, secondKind).
		WithStatusSubresource(firstKind).WithStatusSubresource(secondKind).
		WithServerBehaviour(Generations).WithServerBehaviour(NoOpWrites).
		Build()

	expect.Equal(t, "ConfigMaps", listNames(t, c, configMapKind), "1 2 3 4")
	for _, obj := range []*unstructured.Unstructured{firstKind, secondKind} {
		must(t, c.Status().Update(t.Context(), obj))
		expect.Equal(t, obj.GetKind()+": generation, set by Generations", obj.GetGeneration(), 1)
		expect.Equal(t, obj.GetKind()+": initial version, kept by NoOpWrites", obj.GetResourceVersion(), "999")
	}
}

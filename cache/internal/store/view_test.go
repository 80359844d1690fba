// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/packed"
)

func sortedByKey(objects []any) []any {
	slices.SortFunc(objects, func(a, b any) int { return strings.Compare(KeyOf(a), KeyOf(b)) })
	return objects
}

func TestViewDecodesEachForm(t *testing.T) {
	r := newRig()
	view := r.store.View()
	a, b, c := configMap("ns/a", "x=1"), configMap("ns/b", "x=1"), &configMap("ns/c", "x=1").ObjectMeta
	r.put(a, must(packed.Of(kind, b)), Box(c).DeepCopyObject().(metav1.Object), unreadable("other/d", false))
	want := []any{a, b, c}
	equal(t, sortedByKey(view.List()), want)
	equal(t, strings.Contains(r.log, "broken"), true)
	equal(t, sortedByKey(must(view.ByIndex(toolscache.NamespaceIndex, "ns"))), want)
	equal(t, sortedByKey(must(view.Index(toolscache.NamespaceIndex, a))), want)
	for _, obj := range want {
		got, exists, err := view.Get(obj)
		equal(t, []any{got, exists, err}, []any{obj, true, nil})
	}
	equal(t, fmt.Sprint(view.GetByKey("other/d")), "<nil> false broken")
	equal(t, fmt.Sprint(view.ByIndex(toolscache.NamespaceIndex, "other")), "[] broken")
	equal(t, errorOf(view.ByIndex("absent", "")) != nil, true)
	equal(t, strings.HasSuffix(r.find("ns", "", "y=1"), "*v1.ObjectMeta is not a client.Object"), true)
}

func TestViewAddsAllIndexesOrNone(t *testing.T) {
	r := newRig()
	view := r.store.View()
	r.put(configMap("ns/a", "z=1"))
	byZ := byData("z")["field:z"]
	equal(t, view.AddIndexers(toolscache.Indexers{"field:z": byZ, "field:y": byZ}) != nil, true)
	equal(t, r.find("", "", "z!=2"), NoIndexError{"z"}.Error())
	equal(t, view.AddIndexers(toolscache.Indexers{"field:z": byZ, "plain": byZ}), nil)
	for _, name := range []string{"field:z", "plain"} {
		equal(t, slices.Sorted(slices.Values(view.ListIndexFuncValues(name))), []string{"__all_namespaces/1", "ns/1"})
	}
}

func TestMetadataOfEachForm(t *testing.T) {
	c := configMap("ns/a", "x=1")
	for _, stored := range []runtime.Object{c, must(packed.Of(kind, c)), unreadable("ns/a", false)} {
		got := must(MetadataOf(stored.DeepCopyObject(), kind.GroupVersionKind))
		equal(t, got, &metav1.PartialObjectMetadata{TypeMeta: c.TypeMeta, ObjectMeta: c.ObjectMeta})
	}
	damaged := &packed.Object{}
	equal(t, damaged.Unmarshal([]byte("\x0a\x02\x08\x01")), nil) // the name is a number
	for want, stored := range map[string]runtime.Object{
		"broken": unreadable("ns/a", true), "decode the metadata": damaged, "has no metadata": &unstructured.Unstructured{},
	} {
		equal(t, strings.Contains(fmt.Sprint(errorOf(MetadataOf(stored, kind.GroupVersionKind))), want), true)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"maps"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Packing by default must cost a program that works with decoded objects neither its results nor its
// memory limit. Copies share their strings, whereas each decoding allocates new ones, so these tests
// compare the addresses of strings to tell how often an object is in memory.

type plainWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Value             string `json:"value"`
}

func (w *plainWidget) DeepCopyObject() runtime.Object {
	out := *w
	out.ObjectMeta = *w.DeepCopy()
	return &out
}

type plainWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []plainWidget `json:"items"`
}

func (l *plainWidgetList) DeepCopyObject() runtime.Object { return &plainWidgetList{} }

// shortValue is too short to count as text, but too long for the JSON decoder to intern it.
var shortValue = strings.Repeat("x", 300)

// plainWidgetFor returns the Widget a/one. Its padding keeps a shortValue from making it mostly text.
func plainWidgetFor(value string) map[string]any {
	padding := slices.Repeat([]any{"example.com/finalizer"}, 10)
	return object(widgetKind, "a", "one", map[string]any{"value": value, "finalizers": padding})
}

// withPlainWidgets returns default options whose scheme has plainWidget.
func withPlainWidgets() cache.Options {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &plainWidget{})
	scheme.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &plainWidgetList{})
	return cache.Options{Scheme: scheme}
}

// listValue collects garbage, and then lists the only Widget and returns its value.
func (r *rig) listValue(isTyped bool, opts ...client.ListOption) string {
	goruntime.GC()
	if isTyped {
		var list plainWidgetList
		r.must(r.cache.List(r.Context(), &list, opts...))
		return list.Items[0].Value
	}
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("WidgetList"))
	r.must(r.cache.List(r.Context(), &list, opts...))
	return list.Items[0].Object["value"].(string)
}

func shareMemory(a, b string) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// As in controller-runtime, the old object of an update is the one that the handler got before.
func TestHeldObjectKeepsItsIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, withPlainWidgets(), plainWidgetFor("v"))
		known := map[*plainWidget]bool{}
		r.handle(r.informer(&plainWidget{}), toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(obj any) { known[obj.(*plainWidget)] = true },
			UpdateFunc: func(before, after any) {
				delete(known, before.(*plainWidget))
				known[after.(*plainWidget)] = true
			},
		})

		for i := range 3 {
			synctest.Wait()
			goruntime.GC()
			r.server.Put(plainWidgetFor(fmt.Sprint(i)))
		}

		synctest.Wait()
		expect.Equal(t, "objects in the handler's set", len(known), 1)
	})
}

// A program that keeps the objects of its events must not get a second set of them from its reads.
func TestReadsCopyAnObjectThatAHandlerHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, withPlainWidgets(), plainWidgetFor(shortValue))
		var held *plainWidget
		r.handle(r.informer(&plainWidget{}), toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) { held = obj.(*plainWidget) }})
		synctest.Wait()
		goruntime.GC()

		var got plainWidget
		r.must(r.cache.Get(t.Context(), key("a", "one"), &got))
		got.Finalizers[0] = "changed"

		expect.Equal(t, "packed", r.contents()[0].Packed, true)
		expect.Equal(t, "Get shares its strings", shareMemory(got.Value, held.Value), true)
		expect.Equal(t, "List shares its strings", shareMemory(r.listValue(true), held.Value), true)
		expect.Equal(t, "the held object's finalizer", held.Finalizers[0], "example.com/finalizer")
	})
}

// A predicate that tidies up its object breaks the rules, but a Get of a built-in kind doesn't show it.
func TestGetOfABuiltInKindIgnoresAHandlersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, packAll, configMap("a", "one", data("k", "v")))
		r.handle(r.informer(&corev1.ConfigMap{}), toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(obj any) { clear(obj.(*corev1.ConfigMap).Data) },
		})
		synctest.Wait()

		expect.Equal(t, "data", maps.Clone(r.get("a", "one").Data), map[string]string{"k": "v"})
	})
}

// A kind stays decoded from its second List on, however slow the Lists are, and until they stop.
func TestRepeatedListsDecodeACustomResourceOnce(t *testing.T) {
	type testCase struct {
		isTyped, withoutCopies bool
		packed                 *bool
	}
	runCases(t, map[string]testCase{
		"typed":                           {isTyped: true},
		"unstructured":                    {},
		"without copies":                  {isTyped: true, withoutCopies: true},
		"typed, packed on request":        {isTyped: true, packed: new(true)},
		"unstructured, packed on request": {packed: new(true)},
	}, func(t *testing.T, tc testCase) {
		opts := withPlainWidgets()
		opts.DefaultPacked = tc.packed
		r := start(t, opts, plainWidgetFor(shortValue))
		list := func() string { return r.listValue(tc.isTyped, client.UnsafeDisableDeepCopyOption(tc.withoutCopies)) }
		list()
		second := list()

		for range 12 {
			time.Sleep(4 * time.Second)
			expect.Equal(t, "a List shares its strings with the second", shareMemory(list(), second), true)
		}

		time.Sleep(21 * time.Second)
		expect.Equal(t, "a List after a pause shares them", shareMemory(list(), second), false)
	})
}

// Even rare Lists share text, because such an object is not packed.
func TestRareListsShareText(t *testing.T) {
	runWithAndWithout(t, "a Go type", func(t *testing.T, isTyped bool) {
		r := start(t, withPlainWidgets(), plainWidgetFor(strings.Repeat("x", 3000)))

		first := r.listValue(isTyped)
		time.Sleep(time.Minute)

		expect.Equal(t, "two Lists share the text", shareMemory(r.listValue(isTyped), first), true)
	})
}

// Otherwise, a program with short-lived objects would hold all those of the last 20 seconds.
func TestDeletedObjectIsNotKeptForLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultPacked: new(true)}, configMap("a", "one"))
		indexer := r.informer(&corev1.ConfigMap{}).(toolscache.SharedIndexInformer).GetIndexer()
		indexer.List()
		kept := weak.Make(indexer.List()[0].(*corev1.ConfigMap))
		goruntime.GC()
		expect.Equal(t, "kept before the deletion", kept.Value() != nil, true)

		r.must(r.live.Delete(t.Context(), cm("a", "one")))
		synctest.Wait()
		goruntime.GC()

		expect.Equal(t, "kept after the deletion", kept.Value() != nil, false)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// node is the index function of these tests. It works for objects in every form.
func node(o client.Object) []string {
	switch o := o.(type) {
	case *corev1.ConfigMap:
		return []string{o.Data["node"]}
	case *unstructured.Unstructured:
		name, _, _ := unstructured.NestedString(o.Object, "data", "node")
		return []string{name}
	}
	return []string{o.GetLabels()["node"]}
}

func on(namespace, name, node string) map[string]any {
	return configMap(namespace, name, labelled("node", node), data("node", node))
}

// An index is registered twice, and another one while objects are being created.
func TestIndexes(t *testing.T) {
	for _, namespaces := range []map[string]cache.Config{nil, {"a": {}, "b": {}}} {
		for _, form := range everyForm {
			within(t, func(t *testing.T) {
				r := prepare(t, cache.Options{DefaultNamespaces: namespaces},
					on("a", "p1", "n1"), on("a", "p2", "n2"), on("b", "p3", "n1"), on("b", "p4", "n2"), on("b", "p5", "n1"))
				obj, list := inForm(form)
				r.must(r.cache.IndexField(t.Context(), obj, "node", node))
				err := r.cache.IndexField(t.Context(), obj, "node", func(client.Object) []string { return []string{"n1"} })
				if err == nil || !strings.HasPrefix(err.Error(), "indexer conflict") || !strings.Contains(err.Error(), "node") || !strings.Contains(err.Error(), "ConfigMap") {
					t.Fatalf("the same index again: %v", err)
				}
				r.start()
				listed := func(opts ...client.ListOption) []string {
					t.Helper()
					r.must(r.client.List(t.Context(), list, opts...))
					return keysOf(t, list)
				}
				r.want(listed(client.MatchingFields{"node": "n1"}), "[a/p1 b/p3 b/p5]")
				r.want(listed(client.MatchingFields{"node": "n1"}, client.InNamespace("b")), "[b/p3 b/p5]")
				r.want(listed(client.MatchingFields{"node": "none"}), "[]")
				r.want(listed(client.MatchingFields{"node": "n1", "metadata.name": "p3"}), "[b/p3]")
				r.want(listed(client.MatchingFieldsSelector{Selector: fields.OneTermNotEqualSelector("node", "n1")}), "[a/p2 b/p4]")
				r.want(listed(client.MatchingFieldsSelector{Selector: fields.Nothing()}), "[]")
				r.want(listed(client.MatchingLabels{"node": "n2"}, client.MatchingFields{"metadata.namespace": "a"}), "[a/p2]")

				go func() {
					for i := range 50 {
						r.server.Put(on("a", fmt.Sprintf("q%02d", i), "n1"))
					}
				}()
				r.must(r.cache.IndexField(t.Context(), obj, "any", func(client.Object) []string { return []string{"any"} }))
				r.want(len(listed(client.MatchingFields{"any": "any"})) >= 5, true)
				synctest.Wait()
				r.want(len(listed(client.MatchingFields{"any": "any"})), 55)
				r.want(listed(client.MatchingFields{"any": "any", "node": "n2"}), "[a/p2 b/p4]")

				err = r.client.List(t.Context(), list, client.MatchingFields{"nothing": "x"}, client.InNamespace("a"))
				if err == nil || !strings.Contains(err.Error(), "nothing") {
					t.Fatalf("a list without an index: %v", err)
				}
			})
		}
	}
}

// If an index function panics, only reads that use the index fail.
func TestIndexFunctionThatPanics(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "good"), configMap("a", "bad"))
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "f", func(o client.Object) []string {
			if o.GetName() == "bad" {
				panic("boom")
			}
			return []string{"v"}
		}))
		err := r.client.List(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"f": "v"})
		if err == nil || !strings.Contains(err.Error(), "boom") || !strings.Contains(err.Error(), "a/bad") {
			t.Fatalf("got %v", err)
		}
		r.want(r.list(), "[a/bad a/good]")
		r.server.Remove("configmaps", "a", "bad")
		synctest.Wait()
		r.want(r.list(client.MatchingFields{"f": "v"}), "[a/good]")
	})
}

// If one of two new indexes exists already, neither is added.
func TestIndexesAllOrNone(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}}, threeMaps...)
		informer := r.informer(cm("", ""))
		constant := func(any) ([]string, error) { return []string{"v"}, nil }
		r.must(informer.AddIndexers(toolscache.Indexers{"one": constant}))
		err := informer.AddIndexers(toolscache.Indexers{"two": constant, "one": constant})
		r.want(err != nil && strings.HasPrefix(err.Error(), "indexer conflict"), true)
		r.must(informer.AddIndexers(toolscache.Indexers{"two": constant}))
	})
}

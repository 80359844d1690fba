// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// cacheScopeCases cover the options that restrict a cache to some namespaces or objects.
func cacheScopeCases() []testCase {
	return inArea("cache", []testCase{
		{name: "a field selector on the namespace, with a role there only", run: namespaceFieldSelector},
		{name: "two namespaces, with rights to a kind in one", run: unreadNamespaceIsNotWatched},
		{name: "a selector for AllNamespaces, and a kind with empty Namespaces", run: emptyNamespacesOverride},
		{name: "one kind twice in ByObject", run: duplicateByObject},
		{name: "ByObject has a kind that is not installed", run: uninstalledByObject,
			why: "ByObject may name a kind that is not installed"},
		{name: "get without a namespace", run: cachedGetWithoutNamespace,
			why: "A Get without a namespace gives NotFound"},
	})
}

// namespaceFieldSelector checks that a cache with such a selector needs no cluster-wide
// permissions.
func namespaceFieldSelector(t *testing.T, o *outcome) {
	ns := namespace(t)
	configMap(t, ns, "a", nil)
	c := running(t, asConfigMapReaderIn(t, server, ns), cache.Options{
		DefaultFieldSelector: fields.OneTermEqualSelector("metadata.namespace", ns),
	})

	for _, form := range forms { // typed, unstructured and metadata
		o.expect(t, form.name, c.Get(contextWithTimeout(t), objectKey(ns, "a"), form.newObject()), "ok")
	}
	err := c.Get(contextWithTimeout(t), objectKey("default", "a"), &corev1.ConfigMap{})
	o.expect(t, "elsewhere", err, "NotFound")
}

// unreadNamespaceIsNotWatched checks that reads in one of the cache's namespaces cause no requests
// for the other, where they would be forbidden.
func unreadNamespaceIsNotWatched(t *testing.T, o *outcome) {
	allowed, forbidden := namespace(t), namespace(t)
	configMap(t, allowed, "a", nil)
	var requestedForbidden atomic.Bool
	observed := wire(func(r *http.Request) *http.Response {
		if strings.Contains(r.URL.Path, forbidden) {
			requestedForbidden.Store(true)
		}
		return nil // pass the request on
	})
	c := running(t, asConfigMapReaderIn(t, observed, allowed), cache.Options{
		DefaultNamespaces: map[string]cache.Config{allowed: {}, forbidden: {}},
	})

	o.expect(t, "get", c.Get(contextWithTimeout(t), objectKey(allowed, "a"), &corev1.ConfigMap{}), "ok")
	err := c.List(contextWithTimeout(t), &corev1.ConfigMapList{}, client.InNamespace(allowed))
	o.expect(t, "list", err, "ok")
	o.expect(t, "synced", c.WaitForCacheSync(soon(t, 10*time.Second)), true)
	o.expect(t, "asks for the other", requestedForbidden.Load(), false)
}

// emptyNamespacesOverride checks that an empty, non-nil Namespaces exempts a kind from
// DefaultNamespaces and its selectors.
func emptyNamespacesOverride(t *testing.T, o *outcome) {
	ns := namespaceWithThreeConfigMaps(t) // c has no labels
	c := running(t, server, cache.Options{
		DefaultNamespaces: map[string]cache.Config{
			cache.AllNamespaces: {LabelSelector: labels.SelectorFromSet(labels.Set{"x": "1"})},
		},
		ByObject: map[client.Object]cache.ByObject{&corev1.ConfigMap{}: {Namespaces: map[string]cache.Config{}}},
	})

	err := c.Get(contextWithTimeout(t), objectKey(ns, "c"), &corev1.ConfigMap{})
	o.expect(t, "without the label", err, "ok")
}

// duplicateByObject checks that two keys of the same kind are accepted.
func duplicateByObject(t *testing.T, o *outcome) {
	settings := cache.ByObject{Label: labels.SelectorFromSet(labels.Set{"x": "1"})}
	byObject := map[client.Object]cache.ByObject{&corev1.ConfigMap{}: settings, &corev1.ConfigMap{}: settings}

	_, err := cache.New(server, cache.Options{ByObject: byObject})
	o.expect(t, "new", err, "ok")
}

// uninstalledByObject checks whether a cache can be configured for a CRD that does not exist yet.
func uninstalledByObject(t *testing.T, o *outcome) {
	absent := &unstructured.Unstructured{}
	absent.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("Absent"))

	_, err := cache.New(server, cache.Options{ByObject: map[client.Object]cache.ByObject{absent: {}}})
	o.expect(t, "new", err, perLibrary{upstream: "no match", wherry: "ok"})
}

// cachedGetWithoutNamespace checks the error for an incomplete key of a namespaced kind.
func cachedGetWithoutNamespace(t *testing.T, o *outcome) {
	c := startCacheIn(t, namespaceWithThreeConfigMaps(t), cache.Options{})

	err := c.Get(contextWithTimeout(t), client.ObjectKey{Name: "a"}, &corev1.ConfigMap{})
	o.expect(t, "get", err, perLibrary{upstream: "error", wherry: "NotFound"})
}

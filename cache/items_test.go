// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// bundle is a custom resource with a field Items, which makes apimachinery mistake it for a list.
type bundle struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Items             []corev1.ConfigMap `json:"items"`
}

type bundleList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []bundle `json:"items"`
}

// The test changes no object, so shallow copies are enough.
func (b *bundle) DeepCopyObject() runtime.Object     { return new(*b) }
func (l *bundleList) DeepCopyObject() runtime.Object { return new(*l) }

// The first call for a kind creates its informer. Whichever call that is, the informer must store
// the bundles themselves, and not their items.
func TestObjectWithItemsIsNoList(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &bundle{})
	scheme.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &bundleList{})
	metav1.AddToGroupVersion(scheme, widgetKind.GroupVersion())

	type cacheCall func(context.Context, cache.Cache) error
	firstCalls := map[string]cacheCall{
		"Get": func(ctx context.Context, c cache.Cache) error {
			return c.Get(ctx, key("a", "outer"), &bundle{})
		},
		"List": func(ctx context.Context, c cache.Cache) error {
			return c.List(ctx, &bundleList{})
		},
		"GetInformer": func(ctx context.Context, c cache.Cache) error {
			return errorOf(c.GetInformer(ctx, &bundle{}))
		},
		"GetInformerForKind": func(ctx context.Context, c cache.Cache) error {
			return errorOf(c.GetInformerForKind(ctx, widgetKind))
		},
		"IndexField": func(ctx context.Context, c cache.Cache) error {
			return c.IndexField(ctx, &bundle{}, "name", indexByName)
		},
	}
	runCases(t, firstCalls, func(t *testing.T, firstCall cacheCall) {
		items := map[string]any{"items": []any{configMap("a", "inner")}}
		r := start(t, cache.Options{Scheme: scheme}, object(widgetKind, "a", "outer", items))

		r.must(firstCall(t.Context(), r.cache))

		var outer bundle
		r.must(r.cache.Get(t.Context(), key("a", "outer"), &outer))
		itemKeys := keysOf(t, &corev1.ConfigMapList{Items: outer.Items})
		expect.Equal(t, "items of the bundle", itemKeys, []string{"a/inner"})

		var list bundleList
		r.must(r.cache.List(t.Context(), &list, client.InNamespace("a")))
		expect.Equal(t, "listed bundles", keysOf(t, &list), []string{"a/outer"})
	})
}

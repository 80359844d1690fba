// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// bundle is a custom resource that apimachinery takes for a list.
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

// The test changes no object, so shallow copies do.
func (b *bundle) DeepCopyObject() runtime.Object     { return new(*b) }
func (l *bundleList) DeepCopyObject() runtime.Object { return new(*l) }

func TestObjectWithItemsIsNoList(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &bundle{})
	scheme.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &bundleList{})
	metav1.AddToGroupVersion(scheme, widgetKind.GroupVersion())

	for name, firstUse := range map[string]func(r *rig) error{
		"Get":                func(r *rig) error { return r.cache.Get(r.Context(), key("a", "outer"), &bundle{}) },
		"List":               func(r *rig) error { return r.cache.List(r.Context(), &bundleList{}) },
		"GetInformer":        func(r *rig) error { return errorOf(r.cache.GetInformer(r.Context(), &bundle{})) },
		"GetInformerForKind": func(r *rig) error { return errorOf(r.cache.GetInformerForKind(r.Context(), widgetKind)) },
		"IndexField":         func(r *rig) error { return r.cache.IndexField(r.Context(), &bundle{}, "node", node) },
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				items := map[string]any{"items": []any{configMap("a", "inner")}}
				r := start(t, cache.Options{Scheme: scheme}, object(widgetKind, "a", "outer", items))
				r.must(firstUse(r))

				var one bundle
				var all bundleList
				r.must(r.cache.Get(t.Context(), key("a", "outer"), &one), r.cache.List(t.Context(), &all, client.InNamespace("a")))
				r.want(keysOf(t, &corev1.ConfigMapList{Items: one.Items}), "[a/inner]")
				r.want(keysOf(t, &all), "[a/outer]")
			})
		})
	}
}

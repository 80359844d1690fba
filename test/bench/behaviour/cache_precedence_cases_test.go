// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// cachePrecedenceCases set the same option in ByObject and in DefaultNamespaces. The ConfigMaps that they list are named for the
// option that selects them.
func cachePrecedenceCases() []testCase {
	const why = "if ByObject and DefaultNamespaces both set a selector or a transform for a kind in a namespace, that of ByObject applies"
	label := func(name string) labels.Selector { return labels.SelectorFromSet(labels.Set{"for": name}) }
	field := func(name string) fields.Selector { return fields.OneTermEqualSelector("metadata.name", name) }
	transform := func(name string) toolscache.TransformFunc {
		return func(obj any) (any, error) {
			obj.(*corev1.ConfigMap).Data["key"] = name
			return obj, nil
		}
	}
	both := func(name, why string, by cache.ByObject, config cache.Config, namesNamespace bool) testCase {
		return testCase{"cache", "ByObject and DefaultNamespaces both have " + name, why, func(t *testing.T, o *outcome) {
			ns := namespace(t)
			for _, name := range []string{"kind", "namespace"} {
				configMap(t, ns, name, map[string]string{"for": name})
			}
			if namesNamespace {
				by.Namespaces = map[string]cache.Config{ns: {}}
			}
			c := running(t, server, cache.Options{
				DefaultNamespaces: map[string]cache.Config{ns: config},
				ByObject:          map[client.Object]cache.ByObject{&corev1.ConfigMap{}: by},
			})
			var list corev1.ConfigMapList
			must(t, c.List(soon(t, timeout), &list))
			o.note("items", named(list.Items))
			for _, item := range list.Items {
				o.note("data", item.Data)
			}
		}}
	}
	return []testCase{
		both("a label selector", why, cache.ByObject{Label: label("kind")}, cache.Config{LabelSelector: label("namespace")}, false),
		both("a field selector", why, cache.ByObject{Field: field("kind")}, cache.Config{FieldSelector: field("namespace")}, false),
		both("a transform", why, cache.ByObject{Transform: transform("kind")}, cache.Config{Transform: transform("namespace")}, false),
		both("a selector and the namespace", "", cache.ByObject{Label: label("kind")}, cache.Config{LabelSelector: label("namespace")}, true),
	}
}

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

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// precedenceTest sets conflicting options for a kind (ByObject) and for a namespace
// (DefaultNamespaces), and lists two ConfigMaps named "kind" and "namespace". Each selector matches
// the one that is named after it, and each transform writes its name, so the result shows which
// won.
type precedenceTest struct {
	forKind             cache.ByObject
	forNamespace        cache.Config
	kindListsNamespace  bool // ByObject.Namespaces has an empty entry for the namespace
	wantItems, wantData any
}

func cachePrecedenceCases() []testCase {
	const why = "if ByObject and DefaultNamespaces both set a selector or a transform " +
		"for a kind in a namespace, that of ByObject applies"
	const originalData = "map[key:value]"
	return inArea("cache", []testCase{
		{
			name: "ByObject and DefaultNamespaces both have a label selector",
			why:  why,
			run: precedenceTest{
				forKind:      cache.ByObject{Label: selectByLabel("kind")},
				forNamespace: cache.Config{LabelSelector: selectByLabel("namespace")},
				wantItems:    perLibrary{upstream: "[namespace]", wherry: "[kind]"},
				wantData:     originalData,
			}.run,
		}, {
			name: "ByObject and DefaultNamespaces both have a field selector",
			why:  why,
			run: precedenceTest{
				forKind:      cache.ByObject{Field: selectByName("kind")},
				forNamespace: cache.Config{FieldSelector: selectByName("namespace")},
				wantItems:    perLibrary{upstream: "[namespace]", wherry: "[kind]"},
				wantData:     originalData,
			}.run,
		}, {
			name: "ByObject and DefaultNamespaces both have a transform",
			why:  why,
			run: precedenceTest{
				forKind:      cache.ByObject{Transform: setDataTo("kind")},
				forNamespace: cache.Config{Transform: setDataTo("namespace")},
				wantItems:    "[kind namespace]",
				wantData:     perLibrary{upstream: "map[key:namespace]", wherry: "map[key:kind]"},
			}.run,
		}, {
			name: "ByObject and DefaultNamespaces both have a selector and the namespace",
			run: precedenceTest{
				forKind:            cache.ByObject{Label: selectByLabel("kind")},
				forNamespace:       cache.Config{LabelSelector: selectByLabel("namespace")},
				kindListsNamespace: true,
				wantItems:          "[kind]",
				wantData:           originalData,
			}.run,
		},
	})
}

func (test precedenceTest) run(t *testing.T, o *outcome) {
	ns := namespace(t)
	for _, name := range []string{"kind", "namespace"} {
		configMap(t, ns, name, map[string]string{"for": name})
	}
	if test.kindListsNamespace {
		test.forKind.Namespaces = map[string]cache.Config{ns: {}}
	}
	c := running(t, server, cache.Options{
		DefaultNamespaces: map[string]cache.Config{ns: test.forNamespace},
		ByObject:          map[client.Object]cache.ByObject{&corev1.ConfigMap{}: test.forKind},
	})

	var list corev1.ConfigMapList
	must(t, c.List(contextWithTimeout(t), &list))

	o.expect(t, "items", named(list.Items), test.wantItems)
	for _, item := range list.Items {
		o.expect(t, "data", item.Data, test.wantData)
	}
}

func selectByLabel(name string) labels.Selector {
	return labels.SelectorFromSet(labels.Set{"for": name})
}

func selectByName(name string) fields.Selector {
	return fields.OneTermEqualSelector("metadata.name", name)
}

func setDataTo(value string) toolscache.TransformFunc {
	return func(obj any) (any, error) {
		obj.(*corev1.ConfigMap).Data["key"] = value
		return obj, nil
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// If a Go type is registered for several kinds, the object's own apiVersion and kind decide.
func TestTypeMetaChoosesAmongTheKindsOfAType(t *testing.T) {
	kinds := []schema.GroupVersionKind{{Version: "v1", Kind: "Pod"}, {Version: "v2", Kind: "Pod"}}
	scheme := runtime.NewScheme()
	for _, kind := range kinds {
		scheme.AddKnownTypeWithName(kind, &corev1.Pod{})
	}

	for _, kind := range kinds {
		pod := &corev1.Pod{}
		pod.SetGroupVersionKind(kind)

		got, err := GVKForObject(pod, scheme)

		expect.ErrorIs(t, "GVKForObject", err, nil)
		expect.Equal(t, "kind", got, kind)
	}
}

// Exactly one "List" suffix is added or removed, even if the kind itself contains that word.
func TestListKindAndItemKindUndoEachOther(t *testing.T) {
	tests := []struct{ item, list string }{
		{item: "Pod", list: "PodList"},
		{item: "AllowList", list: "AllowListList"},
		{item: "Listener", list: "ListenerList"},
	}
	for _, tc := range tests {
		itemKind := corev1.SchemeGroupVersion.WithKind(tc.item)
		listKind := corev1.SchemeGroupVersion.WithKind(tc.list)

		expect.Equal(t, "ListKind of "+tc.item, ListKind(itemKind), listKind)
		expect.Equal(t, "ItemKind of "+tc.list, ItemKind(listKind), itemKind)
	}
}

// emptyScope is an invalid RESTScope, which is neither namespaced nor cluster-scoped.
type emptyScope struct{}

func (emptyScope) Name() meta.RESTScopeName { return "" }

// A list has the scope of its items. An object whose kind merely ends in "List" has its own.
func TestScopeIsThatOfTheKindOrOfItsItems(t *testing.T) {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("AllowList"), meta.RESTScopeRoot)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), emptyScope{})
	allowList := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "AllowList"}}

	tests := map[string]struct {
		obj            runtime.Object
		wantNamespaced bool
		wantErrPrefix  string
	}{
		"list of Pods":           {obj: &corev1.PodList{}, wantNamespaced: true},
		"kind named like a list": {obj: allowList, wantNamespaced: false},
		"unknown kind":           {obj: &corev1.Node{}, wantErrPrefix: "failed to get restmapping: no matches"},
		"empty scope":            {obj: &corev1.Secret{}, wantErrPrefix: "get the scope"},
		"nil object":             {obj: nil, wantErrPrefix: "get the kind"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := IsObjectNamespaced(tc.obj, nil, mapper)

			expect.Equal(t, "namespaced", got, tc.wantNamespaced)
			if tc.wantErrPrefix == "" {
				expect.ErrorIs(t, "IsObjectNamespaced", err, nil)
			} else if !strings.HasPrefix(fmt.Sprint(err), tc.wantErrPrefix) {
				t.Errorf("got error %v, want the prefix %q", err, tc.wantErrPrefix)
			}
		})
	}
}

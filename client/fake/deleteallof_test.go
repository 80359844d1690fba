// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A namespace cannot narrow the deletion of a cluster-scoped kind, so a call that names one must
// delete nothing. The same calls without a namespace keep working, and so does List with one.
func TestDeleteAllOfClusterScopedKind(t *testing.T) {
	builtIn := rbacv1.SchemeGroupVersion.WithKind("ClusterRole")
	custom := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Tenant"}
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(builtIn, meta.RESTScopeRoot)
	mapper.Add(custom, meta.RESTScopeRoot)

	tests := map[string]struct {
		ofClient, ofCall string // the namespaces
		wantLeft         int
	}{
		"a namespace":                         {ofCall: "a", wantLeft: 1},
		"a namespaced client and a namespace": {ofClient: "a", ofCall: "a", wantLeft: 1},
		"no namespace":                        {},
		"a namespaced client":                 {ofClient: "a"},
	}
	for name, tc := range tests {
		for _, kind := range []schema.GroupVersionKind{builtIn, custom} {
			t.Run(kind.Kind+" with "+name, func(t *testing.T) {
				scheme := runtime.NewScheme()
				must(t, rbacv1.AddToScheme(scheme))
				obj := &unstructured.Unstructured{}
				obj.SetGroupVersionKind(kind)
				obj.SetName("of-tenant-b")
				c := client.NewNamespacedClient(NewClientBuilder().WithScheme(scheme).WithRESTMapper(mapper).WithObjects(obj).Build(), tc.ofClient)

				err := c.DeleteAllOf(t.Context(), obj, client.InNamespace(tc.ofCall))

				if tc.wantLeft > 0 {
					expect.Contains(t, "error", fmt.Sprint(err), "cluster-scoped")
				} else {
					must(t, err)
				}
				left := &metav1.PartialObjectMetadataList{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind + "List"}
				must(t, c.List(t.Context(), left, client.InNamespace("a")))
				expect.Equal(t, "objects left", len(left.Items), tc.wantLeft)
			})
		}
	}
}

// The server refuses a field that only an index provides, unless a CRD may declare it as selectable.
func TestDeleteAllOfByAnIndexedField(t *testing.T) {
	for kind, wantLeft := range map[string]int{"v1 Secret": 1, customKind: 0} {
		obj := emptyManifest(kind)
		c := NewClientBuilder().WithObjects(obj).WithIndex(obj, "owner", func(client.Object) []string { return []string{"me"} }).Build()
		mine := client.MatchingFields{"owner": "me"}

		err := c.DeleteAllOf(t.Context(), obj, client.InNamespace(obj.GetNamespace()), mine)

		if wantLeft > 0 {
			failsWith(t, kind, err, metav1.StatusReasonBadRequest)
		} else {
			must(t, err)
		}
		expect.Equal(t, kind+": objects left", len(mustList(t, c, kind, mine).Items), wantLeft)
	}
}

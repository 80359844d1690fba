// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A namespace cannot narrow the deletion of a cluster-scoped kind, so a call that names one must
// delete nothing. The same calls without a namespace keep working, and so does List with one.
func TestDeleteAllOfClusterScopedKind(t *testing.T) {
	t.Parallel()
	scheme := runtime.NewScheme()
	harness.Must(t, rbacv1.AddToScheme(scheme))
	plain, err := client.New(config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	namespaced := client.NewNamespacedClient(plain, "a")

	const apiVersion, kind = "rbac.authorization.k8s.io/v1", "ClusterRole"
	forms := map[string]client.Object{
		"typed":        &rbacv1.ClusterRole{},
		"unstructured": &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind}},
		"metadata":     &metav1.PartialObjectMetadata{APIVersion: apiVersion, Kind: kind},
	}
	tests := map[string]struct {
		client   client.Client
		scope    client.DeleteAllOfOption
		wantLeft int
	}{
		"option":                       {plain, client.InNamespace("a"), 1},
		"struct-of-options":            {plain, &client.DeleteAllOfOptions{Namespace: "a"}, 1},
		"namespaced-client-and-option": {namespaced, client.InNamespace("a"), 1},
		"no-namespace":                 {plain, client.InNamespace(""), 0},
		"namespaced-client":            {namespaced, client.InNamespace(""), 0},
	}
	for name, tc := range tests {
		for form, obj := range forms {
			t.Run(name+"/"+form, func(t *testing.T) {
				selected := client.MatchingLabels{"case": name + "-" + form}
				harness.Must(t, plain.Create(t.Context(), &rbacv1.ClusterRole{GenerateName: "of-tenant-b-", Labels: selected}))

				err := tc.client.DeleteAllOf(t.Context(), obj, tc.scope, selected)

				if tc.wantLeft > 0 {
					expect.Contains(t, "error", fmt.Sprint(err), "cluster-scoped")
				} else {
					harness.Must(t, err)
				}
				var left rbacv1.ClusterRoleList
				harness.Must(t, tc.client.List(t.Context(), &left, client.InNamespace("a"), selected))
				expect.Equal(t, "objects left", len(left.Items), tc.wantLeft)
			})
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestBuiltInObjectsHaveManagedFields checks objects that every cluster has from the start. The
// embedded server writes these into its storage itself. Without a first entry in managedFields, a
// server records no later update.
func TestBuiltInObjectsHaveManagedFields(t *testing.T) {
	t.Parallel()
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)
	addLabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"tried":"yes"}}}`))

	for _, obj := range []client.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "default"}},
		&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "cluster-admin"}},
		&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "system-node-critical"}},
	} {
		// A dry run, because other tests share these objects.
		harness.Must(t, c.Patch(t.Context(), obj, addLabel, client.FieldOwner("tester"), client.DryRunAll))

		var managers []string
		for _, entry := range obj.GetManagedFields() {
			managers = append(managers, entry.Manager)
		}
		slices.Sort(managers)
		if want := []string{"kube-apiserver", "tester"}; !slices.Equal(managers, want) {
			t.Errorf("%T %s has the managers %q, want %q", obj, obj.GetName(), managers, want)
		}
	}
}

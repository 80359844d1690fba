// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/guides/v1alpha1"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestCleanUpIsSkippedOnlyWithoutTheChild follows "Deletion order" in docs/finalizers.md.
func TestCleanUpIsSkippedOnlyWithoutTheChild(t *testing.T) {
	for name, deleteNamespace := range map[string]bool{"undeploy": false, "namespace": true} {
		t.Run(name, func(t *testing.T) {
			f := newSiteFixture(t)
			ctx, cluster := t.Context(), f.site
			server := deployment(cluster.Namespace, "server", 1)
			harness.Must(t, childrenOfKinds("cluster", &appsv1.DeploymentList{}).Apply(ctx, f.live, cluster, server))
			user := &v1alpha1.Site{ObjectMeta: f.named("user")}
			harness.Must(t, f.live.Create(ctx, user))

			dropped := false
			cleanUp := func() error {
				if cluster.DeletionTimestamp != nil && (!f.exists(server) || server.DeletionTimestamp != nil) {
					return nil
				}
				dropped = true
				return f.live.Get(ctx, client.ObjectKeyFromObject(server), server) // fails without the server
			}
			reconcileUser := func() {
				_, err := keep.FinalizerUsing(ctx, f.live, user, "example.com/account", cluster, cleanUp)
				harness.Must(t, err)
			}
			reconcileUser()

			if deleteNamespace {
				f.delete(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: cluster.Namespace}})
				f.waitUntilGone(server)
			} else {
				// The deletion of a CRD does this in each namespace.
				harness.Must(t, f.live.DeleteAllOf(ctx, &v1alpha1.Site{}, client.InNamespace(cluster.Namespace)))
			}
			for _, obj := range []*v1alpha1.Site{user, cluster} {
				harness.Within(t, harness.Timeout, obj.Name+" is being deleted", func() bool {
					return f.exists(obj) && obj.DeletionTimestamp != nil
				})
			}
			reconcileUser()

			f.waitUntilGone(user)
			f.waitUntilGone(cluster)
			if want := !deleteNamespace; dropped != want {
				t.Errorf("the account was dropped: got %t, want %t", dropped, want)
			}
		})
	}
}

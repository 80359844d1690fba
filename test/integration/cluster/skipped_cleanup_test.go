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
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This test follows "Two deletions wait for each other" in docs/troubleshooting.md.
//
// Two Sites play a database cluster and a
// user who has an account on the cluster's server. When both are deleted, the user's clean-up must
// still drop the account if the server runs. If the server is gone or has no ready pod, it must not
// block the deletion.
func TestCleanUpIsSkippedOnlyWithoutTheChild(t *testing.T) {
	for _, tc := range []struct {
		name            string
		deleteNamespace bool // otherwise, only the two Sites are deleted
		replicas        int32
		wantDropped     bool
	}{
		{name: "undeploy", replicas: 1, wantDropped: true},
		{name: "suspended", replicas: 0, wantDropped: false},
		{name: "namespace", deleteNamespace: true, replicas: 1, wantDropped: false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newSiteFixture(t)
			ctx, c, database := t.Context(), f.live, f.site
			server := deployment(database.Namespace, "server", tc.replicas)
			children := childrenOfKinds("cluster", &appsv1.DeploymentList{})
			harness.Must(t, children.Apply(ctx, f.live, database, server))
			harness.Within(t, harness.Timeout, "the server has its ready pods", func() bool {
				harness.Must(t, c.Get(ctx, client.ObjectKeyFromObject(server), server))
				return server.Status.ReadyReplicas == tc.replicas
			})
			user := &v1alpha1.Site{ObjectMeta: f.objectMeta("user")}
			harness.Must(t, f.live.Create(ctx, user))

			dropped := false
			cleanUp := func() error {
				err := c.Get(ctx, client.ObjectKeyFromObject(server), server)
				if client.IgnoreNotFound(err) != nil {
					return err
				}
				serverRuns := err == nil && server.DeletionTimestamp == nil && server.Status.ReadyReplicas > 0
				if database.DeletionTimestamp != nil && !serverRuns {
					return nil // skip the cleanup
				}

				dropped = true
				return err // fails without the server
			}
			reconcileUser := func() {
				_, err := keep.FinalizerUsing(ctx, f.live, user, "example.com/account", database, cleanUp)
				harness.Must(t, err)
			}
			reconcileUser() // adds finalizers to the user and the database

			if tc.deleteNamespace {
				f.delete(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: database.Namespace}})
				f.awaitGone(server)
			} else {
				// The deletion of a CRD does this in each namespace.
				harness.Must(t, f.live.DeleteAllOf(ctx, &v1alpha1.Site{}, client.InNamespace(database.Namespace)))
			}
			f.awaitTerminating(user)
			f.awaitTerminating(database)
			reconcileUser() // runs the clean-up

			f.awaitGone(user)
			f.awaitGone(database)
			expect.Equal(t, "the account was dropped", dropped, tc.wantDropped)
		})
	}
}

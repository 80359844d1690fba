// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// opaqueClient wraps c in an unexported field, so that keep cannot find out by reflection which
// server it talks to.
func opaqueClient(c client.Client) client.Client {
	type hidden client.Client
	return struct{ hidden }{c}
}

// fakeClusterWith returns a client for a new fake cluster that gives its objects UIDs.
func fakeClusterWith(objects ...client.Object) client.WithWatch {
	return fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithServerBehaviour(fake.Identity).
		WithObjects(objects...).Build()
}

// clusterWithUnreadableNamespaces fails the patches of cluster-scoped objects. keep uses a patch to
// read past the cache of a client that it does not know.
func clusterWithUnreadableNamespaces() client.Client {
	return interceptor.NewClient(fakeClusterWith(), interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if obj.GetNamespace() == "" {
				return errors.New("unavailable")
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
	})
}

// One reconcile applies the Namespace "default" locally, and a retained ConfigMap in "default" with
// a remote client. In a single cluster, pruning the Namespace would delete the ConfigMap. So the
// second call is rejected unless the Namespace's UIDs or the clients show that there are two.
func TestHolderAndRetainedChildInTwoClusters(t *testing.T) {
	namespaceSet := keeptest.NewSet("outer", &corev1.NamespaceList{})
	retainedSet := keeptest.NewSet("inner", &corev1.ConfigMapList{})
	owner := keeptest.ClusterScopedOwner()
	owner.UID = "owner"
	tests := map[string]struct {
		remote         client.Client
		configMapFirst bool // the local Namespace does not exist yet at the time of the check
		wantErr        string
	}{
		"both Namespaces exist":      {remote: fakeClusterWith(keeptest.NamespaceNamed("default"))},
		"only the local one exists":  {remote: fakeClusterWith()},
		"only the remote one exists": {remote: fakeClusterWith(keeptest.NamespaceNamed("default")), configMapFirst: true},
		"none exists":                {remote: fakeClusterWith(), configMapFirst: true},
		"none exists, opaque client": {
			remote:         opaqueClient(fakeClusterWith()),
			configMapFirst: true,
			wantErr:        `add ConfigMap to the Kinds of the set "outer"`,
		},
		"unreadable": {remote: clusterWithUnreadableNamespaces()},
		"unreadable, opaque client": {
			remote:  opaqueClient(clusterWithUnreadableNamespaces()),
			wantErr: "default: unavailable",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			ctx := keeptest.AsOneReconcile(t.Context())
			local := fakeClusterWith()
			first := func() error {
				return namespaceSet.Apply(ctx, local, owner, keeptest.Disposable(keeptest.NamespaceNamed("default")))
			}
			second := func() error {
				return retainedSet.Apply(ctx, tc.remote, owner, keeptest.Retained(keeptest.ConfigMap("data")))
			}
			if tc.configMapFirst {
				first, second = second, first
			}

			keeptest.Must(t, first())
			err := second()

			if tc.wantErr == "" {
				keeptest.Must(t, err)
			} else {
				keeptest.WantError(t, err, tc.wantErr)
			}
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Within one reconcile, Apply rejects a call that would prune or overwrite the children of an
// earlier call. That check must tell two clusters from two clients for one cluster. Each call of
// NewSite returns a separate fake cluster.

// Calls for different clusters do not collide, even with the same set or the same child name.
func TestChildrenInTwoClusters(t *testing.T) {
	tests := map[string]struct {
		otherOwner             bool
		remoteSet, remoteChild string
	}{
		"two owners, two sets": {otherOwner: true, remoteSet: "remote", remoteChild: "home"},
		"two owners, one set":  {otherOwner: true, remoteSet: keeptest.ConfigMapSet.FieldOwner, remoteChild: "news"},
		"one owner, two sets":  {remoteSet: "remote", remoteChild: "home"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			local, site := keeptest.NewSite()
			remote, _ := keeptest.NewSite()
			remoteOwner := keeptest.Clone(site)
			if tc.otherOwner {
				remoteOwner.UID = "remote"
			}
			remoteSet := keeptest.NewSet(tc.remoteSet, &corev1.ConfigMapList{})
			applyToBoth := func(ctx context.Context) error {
				keeptest.Must(t, keeptest.ConfigMapSet.Apply(ctx, local, site, keeptest.ConfigMap("home")))
				return remoteSet.Apply(ctx, remote, remoteOwner, keeptest.ConfigMap(tc.remoteChild))
			}

			for range 2 { // first to create the children, then to update them
				keeptest.Must(t, keeptest.RunInStatus(t.Context(), local, site, applyToBoth))
			}

			keeptest.WantConfigMaps(t, local, "home")
			keeptest.WantConfigMaps(t, remote, tc.remoteChild)
		})
	}
}

// One set may have different children in each cluster, however often it is reconciled.
func TestOnlyTheSecondClusterHasAPVC(t *testing.T) {
	local, site := keeptest.NewSite()
	remote, _ := keeptest.NewSite()
	set := keeptest.NewSet("pages", &corev1.ConfigMapList{}, &corev1.PersistentVolumeClaimList{})
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: keeptest.Named("data")}
	applyToBoth := func(ctx context.Context) error {
		keeptest.Must(t, set.Apply(ctx, local, site, keeptest.ConfigMap("home")))
		return set.Apply(ctx, remote, site, keeptest.ConfigMap("home"), keeptest.Disposable(pvc.DeepCopy()))
	}

	for range 5 {
		keeptest.Must(t, keeptest.RunInStatus(t.Context(), local, site, applyToBoth))
	}

	err := remote.Get(t.Context(), client.ObjectKeyFromObject(pvc), pvc)
	expect.ErrorIs(t, "get the remote PVC", err, nil)
}

// clientWithOwnMapper talks to the same cluster as its Client, but has another RESTMapper, as a
// client that impersonates a user may have.
type clientWithOwnMapper struct{ client.Client }

func (c clientWithOwnMapper) RESTMapper() meta.RESTMapper {
	return &meta.MultiRESTMapper{c.Client.RESTMapper()}
}

// A second client for the same cluster must not prune what the first one has just applied.
func TestSecondClientDeletesNoPVC(t *testing.T) {
	c, site := keeptest.NewSite()
	set := keeptest.NewSet("pages", &corev1.PersistentVolumeClaimList{})
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: keeptest.Named("data")}

	err := keeptest.RunInStatus(t.Context(), c, site, func(ctx context.Context) error {
		keeptest.Must(t, set.Apply(ctx, c, site, keeptest.Disposable(pvc)))
		return set.Apply(ctx, clientWithOwnMapper{c}, site)
	})

	keeptest.WantError(t, err, "two calls of Apply")
	expect.ErrorIs(t, "get the PVC", c.Get(t.Context(), client.ObjectKeyFromObject(pvc), pvc), nil)
}

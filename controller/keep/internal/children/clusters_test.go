// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Within one reconcile, Apply rejects a call that would prune or overwrite the children of an
// earlier call. That check must tell two clusters from two clients for one cluster. Each call of
// newSite returns a separate fake cluster.

// Calls for different clusters do not collide, even with the same set or the same child name.
func TestChildrenInTwoClusters(t *testing.T) {
	tests := map[string]struct {
		otherOwner             bool
		remoteSet, remoteChild string
	}{
		"two owners, two sets": {otherOwner: true, remoteSet: "remote", remoteChild: "home"},
		"two owners, one set":  {otherOwner: true, remoteSet: configMapSet.FieldOwner, remoteChild: "news"},
		"one owner, two sets":  {remoteSet: "remote", remoteChild: "home"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			local, site := newSite()
			remote, _ := newSite()
			remoteOwner := clone(site)
			if tc.otherOwner {
				remoteOwner.UID = "remote"
			}
			remoteSet := newSet(tc.remoteSet, &corev1.ConfigMapList{})
			applyToBoth := func(ctx context.Context) error {
				must(t, configMapSet.Apply(ctx, local, site, configMap("home")))
				return remoteSet.Apply(ctx, remote, remoteOwner, configMap(tc.remoteChild))
			}

			for range 2 { // first to create the children, then to update them
				must(t, runInStatus(t.Context(), local, site, applyToBoth))
			}

			wantConfigMaps(t, local, "home")
			wantConfigMaps(t, remote, tc.remoteChild)
		})
	}
}

// One set may have different children in each cluster, however often it is reconciled.
func TestOnlyTheSecondClusterHasAPVC(t *testing.T) {
	local, site := newSite()
	remote, _ := newSite()
	set := newSet("pages", &corev1.ConfigMapList{}, &corev1.PersistentVolumeClaimList{})
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named("data")}
	applyToBoth := func(ctx context.Context) error {
		must(t, set.Apply(ctx, local, site, configMap("home")))
		return set.Apply(ctx, remote, site, configMap("home"), disposable(pvc.DeepCopy()))
	}

	for range 5 {
		must(t, runInStatus(t.Context(), local, site, applyToBoth))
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
	c, site := newSite()
	set := newSet("pages", &corev1.PersistentVolumeClaimList{})
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named("data")}

	err := runInStatus(t.Context(), c, site, func(ctx context.Context) error {
		must(t, set.Apply(ctx, c, site, disposable(pvc)))
		return set.Apply(ctx, clientWithOwnMapper{c}, site)
	})

	wantError(t, err, "two calls of Apply")
	expect.ErrorIs(t, "get the PVC", c.Get(t.Context(), client.ObjectKeyFromObject(pvc), pvc), nil)
}

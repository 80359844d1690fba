// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func TestChildrenInTwoClusters(t *testing.T) {
	for name, test := range map[string]struct {
		ownerUID          types.UID // in the second cluster
		fieldOwner, child string
	}{
		"two owners, two sets": {"remote", "remote", "home"},
		"two owners, one set":  {"remote", pages.FieldOwner, "news"},
		"one owner, two sets":  {"", "remote", "home"},
	} {
		t.Run(name, func(t *testing.T) {
			local, site := newSite()
			remote, _ := newSite()
			remoteSite := site.DeepCopyObject().(*Site)
			remoteSite.UID += test.ownerUID
			remotePages := keep.Children{FieldOwner: test.fieldOwner, Kinds: pages.Kinds}
			for range 2 {
				_, err := keep.Status(t.Context(), local, site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
					err := pages.Apply(ctx, local, site, page("home"))
					return reconcile.Result{}, errors.Join(err, remotePages.Apply(ctx, remote, remoteSite, page(test.child)))
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			wantPages(t, local, "home")
			wantPages(t, remote, test.child)
		})
	}
}

func TestOnlyTheSecondClusterHasAPVC(t *testing.T) {
	local, site := newSite()
	remote, _ := newSite()
	children := keep.Children{FieldOwner: "pages", Kinds: []client.ObjectList{&corev1.ConfigMapList{}, &corev1.PersistentVolumeClaimList{}}}
	for range 5 {
		_, err := keep.Status(t.Context(), local, site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			must(t, children.Apply(ctx, local, site, page("home")))
			return reconcile.Result{}, children.Apply(ctx, remote, site, page("home"), &corev1.PersistentVolumeClaim{ObjectMeta: named("data")})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	must(t, remote.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "data"}, &corev1.PersistentVolumeClaim{}))
}

// secondClient is for the same cluster as its Client, but has a RESTMapper of its own, as one that impersonates a user may have.
type secondClient struct{ client.Client }

func (c secondClient) RESTMapper() meta.RESTMapper {
	return &meta.MultiRESTMapper{c.Client.RESTMapper()}
}

func TestSecondClientDeletesNoPVC(t *testing.T) {
	c, site := newSite()
	children := keep.Children{FieldOwner: "pages", Kinds: []client.ObjectList{&corev1.PersistentVolumeClaimList{}}}
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named("data")}
	_, err := keep.Status(t.Context(), c, site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
		must(t, children.Apply(ctx, c, site, pvc))
		return reconcile.Result{}, children.Apply(ctx, secondClient{c}, site)
	})
	wantError(t, err, "two calls of Apply")
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(pvc), pvc))
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/types"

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

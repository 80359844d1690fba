// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests are about Apply with a cache that is stale, or does not show every object.

// Apply skips the write of an unchanged child only if the controller watches its kind. Otherwise no
// event would correct a decision that was based on a stale cache.
func TestOnlyWatchedChildrenAreSkipped(t *testing.T) {
	f := newFixture(t)
	c := f.cachedClient(withClientCache(client.CacheOptions{SkipUnchangedWrites: true}))
	applyAndCountWrites := func(ctx context.Context) int {
		before := len(f.managerWrites())
		page := f.configMap("page", "text")
		f.must(siteChildren.Apply(ctx, c, f.site, page))
		f.wantUnchanged(page) // even a skipped child is filled with the stored object
		return len(f.managerWrites()) - before
	}

	expect.Equal(t, "writes for a new child", applyAndCountWrites(t.Context()), 1)

	f.waitUntilTrue("a watched child needs no write", func() bool {
		return applyAndCountWrites(withAllKindsWatched(t.Context())) == 0
	})

	expect.Equal(t, "writes for an unwatched child", applyAndCountWrites(t.Context()), 1)
}

// A child that the cache's selector hides could never be pruned, so updating it is an error. The
// child is still applied first, because the apply may add the selected label. New children are
// exempt from the check, which a cache without read-your-writes consistency would always fail.
func TestOwnChildIsHidden(t *testing.T) {
	f := newFixture(t)
	c := f.cachedClient(f.withLabelSelector(&corev1.ConfigMap{}, "shown"))
	f.must(siteChildren.Apply(t.Context(), c, f.site, f.configMap("page", "1")))

	err := siteChildren.Apply(t.Context(), c, f.site, f.configMap("page", "2"))
	f.wantError(err, "make the child match the cache's selector")

	// An update that adds the label succeeds.
	labelled := f.configMap("page", "3")
	labelled.Labels = map[string]string{"shown": "yes"}
	f.must(siteChildren.Apply(t.Context(), c, f.site, labelled))
	f.wantConfigMaps("page=3")

	// Now the child can be pruned.
	f.must(siteChildren.Apply(t.Context(), c, f.site))
	f.wantNoConfigMaps()
}

// The cache still shows a child that has since been deleted, replaced or orphaned. Apply must not
// change or prune an object that no longer belongs to the owner.
func TestCacheIsBehind(t *testing.T) {
	set := childSet(&corev1.ConfigMapList{})
	setUp := func(t *testing.T) (f *fixture, page *corev1.ConfigMap, staleClient client.Client) {
		f = newFixture(t)
		page = f.configMap("page", "ours")
		f.must(set.Apply(t.Context(), liveClient, f.site, page))
		return f, page, f.clientFrozenAt(page)
	}

	t.Run("deleted", func(t *testing.T) {
		f, page, staleClient := setUp(t)
		f.delete(page)

		pruneErr := set.Apply(t.Context(), staleClient, f.site)
		updateErr := set.Apply(t.Context(), staleClient, f.site, f.configMap("page", "again"))

		f.must(pruneErr, updateErr)
		f.wantConfigMaps("page=again")
	})

	t.Run("replaced", func(t *testing.T) {
		f, page, staleClient := setUp(t)
		f.delete(page)
		foreign := f.configMap("page", "theirs")
		f.create(foreign)

		updateErr := set.Apply(t.Context(), staleClient, f.site, f.configMap("page", "ours"))
		pruneErr := set.Apply(t.Context(), staleClient, f.site)

		f.wantError(updateErr, "not controlled by Site a")
		f.wantAPIError(pruneErr, metav1.StatusReasonConflict)
		f.wantUnchanged(foreign)
	})

	t.Run("orphaned", func(t *testing.T) {
		f, page, staleClient := setUp(t)
		f.orphan(page)

		pruneErr := set.Apply(t.Context(), staleClient, f.site)
		f.wantAPIError(pruneErr, metav1.StatusReasonConflict)

		// If an update restored the reference to a deleted owner, the child would be collected.
		f.site.DeletionTimestamp = new(metav1.Now())
		updateErr := set.Apply(t.Context(), staleClient, f.site, f.configMap("page", "ours"))
		f.wantError(updateErr, "not controlled by Site a")
		f.wantUnchanged(page)
	})
}

// The client remembers that a kind is not installed. That must not keep it from pruning a child of
// that kind that it has created since. A missing kind is looked up once a minute. It is the client
// that keeps this state, because it knows whether it has written that kind in the meantime.
func TestKindIsInstalledLater(t *testing.T) {
	f := newFixture(t)
	c := f.cachedClient(ctrl.Options{})
	set := childSet(f.thingList())
	pruneAll := func() error { return set.Apply(t.Context(), c, f.site) }
	f.must(pruneAll()) // the client learns that the kind Thing is missing

	f.create(f.object(thingCRDYAML))
	f.waitUntil("a Thing can be applied", func() error {
		return set.Apply(t.Context(), c, f.site, f.object(thingYAML))
	})
	f.must(pruneAll())
	f.wantGone(f.object(thingYAML))

	// It is no error if the kind disappears again.
	f.delete(f.object(thingCRDYAML))
	f.waitUntilTrue("the kind is no longer served", func() bool {
		return liveClient.List(t.Context(), f.thingList()) != nil
	})
	f.must(pruneAll())
}

// docs/cache.md gives the cost of a transform: one request for each unchanged child in each call.
func TestTransformCostsOneWriteForEachChild(t *testing.T) {
	tests := map[string]struct {
		options    cache.ByObject
		wantWrites int
	}{
		"no transform":     {wantWrites: 0},
		"no managedFields": {options: cache.ByObject{Transform: cache.TransformStripManagedFields()}, wantWrites: 6},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			ctx, set := withAllKindsWatched(t.Context()), childSet(&corev1.ConfigMapList{})
			f.must(set.Apply(ctx, liveClient, f.site, f.configMap("home", "x"), f.configMap("news", "x")))
			c := f.cachedClient(withCacheFor(&corev1.ConfigMap{}, test.options))

			for range 3 {
				f.must(set.Apply(ctx, c, f.site, f.configMap("home", "x"), f.configMap("news", "x")))
			}

			expect.Equal(t, "writes in three calls with two children", len(f.managerWrites()), test.wantWrites)
		})
	}
}

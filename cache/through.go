// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/extension"
)

// readThrough lets a cache serve some kinds from the API server without caching them.
//
// It is needed only in a sharded program, where each shard has a manager that caches its share of
// the objects, and an outer manager serves the webhooks. With an ordinary cache, a webhook that
// read a single Pod through the outer manager's client would start caching all Pods, and every
// replica would need the memory that sharding was meant to divide.
//
// The result must still match that of a cached read, including the cache's selectors, transforms
// and field indexes. An uncached kind is therefore an ordinary kind with ordinary informers, except
// that they never run and chooseWay sends all their reads to the API server.
type readThrough struct {
	// uncached reports whether a kind is divided among the shards, and so must not be cached here.
	uncached func(kind schema.GroupKind, namespaced bool) bool
	// indexes returns the cache on which the user's Setup function has registered the field
	// indexes, or nil.
	indexes func(context.Context) (extension.Cache, error)
	// kinds maps a kindKey to its *kind, for each uncached kind that has been read.
	kinds sync.Map
}

// kindFor returns the kind that serves a read from c. If the kind is divided among the shards, its
// informers never run. Any other kind is cached in c as usual.
func (t *readThrough) kindFor(ctx context.Context, c *informerCache, key kindKey, target runtime.Object) (*kind, error) {
	entry, ok := t.kinds.Load(key)
	if !ok {
		k, err := c.makeKind(ctx, key, target)
		if err != nil {
			return nil, err
		}

		k.uncached = t.uncached(key.gvk.GroupKind(), k.namespaced)
		if !k.uncached {
			return c.ensureKind(ctx, key, target)
		}
		k.kept.Stop() // each read fetches new objects, so keeping them would only waste memory
		entry, _ = t.kinds.LoadOrStore(key, k)
	}
	return entry.(*kind), nil
}

// borrowIndexes makes the user's field indexes available to the uncached kind k. If a List selects
// by a field that k has no index for, it copies the kind's indexes from a shard's cache.
//
// Users call IndexField in the Setup function of the shards, so the indexes are registered on a
// shard's cache and not on the outer manager's. Without the copy, a webhook's List with
// MatchingFields would fail although the same List works in a reconciler. If the shard's cache
// lacks the index too, nothing is copied, and the List fails with the usual error.
func (t *readThrough) borrowIndexes(ctx context.Context, k *kind, list client.ObjectList, o *client.ListOptions) error {
	if t == nil || o.FieldSelector == nil {
		return nil
	}

	form := apiutil.FormOf(list)
	if all := k.informers(); len(all) > 0 {
		// Indexes are added to the informers in order, so if the last one can serve the List, all can.
		if _, err := all[len(all)-1].store.NewQuery(o, form); err == nil {
			return nil
		}
	}

	indexSource, err := t.indexes(ctx)
	shardCache, ok := indexSource.(*informerCache)
	if !ok {
		return err // nil if there is no cache to borrow from
	}
	if shardCache.optional.has(k.gvk) {
		// If an optional kind's CRD was installed after Setup, the shard's cache has only remembered the
		// indexes so far. Creating the kind there adds them.
		if _, err := shardCache.ensureKind(ctx, k.kindKey, list); err != nil {
			return err
		}
	}

	if shardKind := shardCache.exactKind(k.kindKey); shardKind != nil {
		for name, function := range shardKind.usersIndexes() {
			// This fails only for an index that k already has.
			_ = k.addIndexers(toolscache.Indexers{name: function})
		}
	}
	return nil
}

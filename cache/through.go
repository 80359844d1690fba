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

// readThrough lets a cache answer reads of some kinds from the API server, without caching those
// kinds.
//
// Only a program with shards needs that. There, each shard has a manager whose cache holds the
// shard's share of the objects. The outer manager serves the webhooks. If a webhook read one Pod
// through the outer manager's client, an ordinary cache would start to hold all Pods, and each
// replica would need the memory that the shards were meant to divide.
//
// Such a read must still give the result of a cached read, with the cache's selectors, transforms
// and field indexes. So an uncached kind is an ordinary kind with ordinary informers. These
// informers never run, and chooseWay sends all their reads to the API server.
type readThrough struct {
	// uncached reports whether a kind is divided among the shards, and so must not be cached here.
	uncached func(kind schema.GroupKind, namespaced bool) bool
	// indexes returns the cache on which the user's Setup function has registered the field
	// indexes, or nil.
	indexes func(context.Context) (extension.Cache, error)
	// kinds maps a kindKey to its *kind, for each uncached kind that has been read.
	kinds sync.Map
}

// kindFor returns the kind that answers a read from the cache c. For a kind that the shards divide,
// that is a kind whose informers never run. Every other kind is cached in c as usual.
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
		entry, _ = t.kinds.LoadOrStore(key, k)
	}
	return entry.(*kind), nil
}

// borrowIndexes copies the user's field indexes of a kind to k, if a List selects by a field that k
// has no index for.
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
		// An index is added to the informers in their order. So if the last informer can answer the
		// List, all of them can.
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
		// The CRD of an optional kind may have been installed after Setup. The shard's cache then
		// has only remembered the indexes. It adds them when it creates the kind.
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/embedded"
)

// readThrough has the kinds that a cache reads from the API server.
type readThrough struct {
	uncached func(kind schema.GroupKind, namespaced bool) bool
	indexes  func(context.Context) (Cache, error)
	kinds    sync.Map // a *kind by its kindKey; they are never run
}

// ReadThrough is for the outer manager of package manager/shards, which calls it before Start. Reads start no informer for
// uncached kinds, but get the same result from the API server. A List that lacks an index takes it from another cache.
func (c *informerCache) ReadThrough(uncached func(kind schema.GroupKind, namespaced bool) bool, indexes func(context.Context) (Cache, error)) {
	c.through = &readThrough{uncached: uncached, indexes: indexes}
}

// kindThrough is ensureKind for reads after ReadThrough.
func (c *informerCache) kindThrough(key kindKey, target runtime.Object) (*kind, error) {
	known, ok := c.through.kinds.Load(key)
	if !ok {
		k, err := c.makeKind(key, target)
		if err != nil {
			return nil, err
		}
		if k.uncached = c.through.uncached(key.gvk.GroupKind(), k.namespaced); !k.uncached {
			return c.ensureKind(key, target)
		}
		known, _ = c.through.kinds.LoadOrStore(key, k)
	}
	return known.(*kind), nil
}

// borrowIndexes adds the indexes that a List needs, as far as the other cache has them.
func (t *readThrough) borrowIndexes(ctx context.Context, k *kind, list client.ObjectList, o *client.ListOptions) error {
	if t == nil || o.FieldSelector == nil {
		return nil
	}
	form := apiutil.FormOf(list)
	if all := k.informers(); len(all) > 0 {
		if _, err := all[len(all)-1].reader.query(o, form); err == nil { // the last to get an index
			return nil
		}
	}
	wrapped, err := t.indexes(ctx)
	other, ok := embedded.Find[*informerCache](wrapped)
	if !ok {
		return err
	}
	if other.isOptional(k.gvk) { // it has the kind only if that was installed before Setup
		if _, err := other.ensureKind(k.kindKey, list); err != nil {
			return err
		}
	}
	if from := other.ownKind(k.kindKey); from != nil {
		for name, function := range from.usersIndexes() {
			_ = k.addIndexers(toolscache.Indexers{name: function}) // it may have this one already
		}
	}
	return nil
}

// readUncached is read for an informer that does not run, or whose kind was removed.
func (i *informer) readUncached(ctx context.Context, s ownwrites.Selection, q *query) ([]item, error) {
	if i.scope.hasOwnTransform() {
		s.Labels = nil // it may change them
	}
	objects, accepted := map[string]ownwrites.Object{}, i.accepted.Load()
	if _, err := i.readPages(ctx, s, objects); apierrors.IsNotFound(err) {
		return nil, noMatch(i.gvk)
	} else if err != nil {
		if apierrors.IsForbidden(err) {
			i.acceptedAtRefusal.Store(accepted)
		}
		return nil, fmt.Errorf("read %s from the API server: %w", i.gvk, err)
	}
	return (&consistentRead{i: i, q: q, selection: s}).findIn(&ownwrites.Fact{Objects: objects})
}

// isForbidden reports whether the informer has no watch because its namespace is forbidden, and the cache goes on without it.
func (i *informer) isForbidden() bool {
	return i.excused != nil && i.counts.watches.Load() == 0 && apierrors.IsForbidden(i.lister.health.latestError())
}

// mayBeGranted reports whether an own write suggests that a forbidden namespace has got its role binding. The reflector finds that
// out only up to a minute later.
func (i *informer) mayBeGranted() bool {
	if i.excused == nil || i.writes.Len() == 0 || i.accepted.Load() == i.acceptedAtRefusal.Load() {
		return false
	}
	return i.isForbidden() || isClosed(i.excused) && !isClosed(i.synced)
}

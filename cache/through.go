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

// readThrough has the kinds that a cache reads from the API server.
type readThrough struct {
	uncached func(kind schema.GroupKind, namespaced bool) bool
	indexes  func(context.Context) (extension.Cache, error)
	kinds    sync.Map // a *kind by its kindKey; they are never run
}

// kindFor returns the kind that answers a read of c: one that never runs if it is uncached, and otherwise the cached one.
func (t *readThrough) kindFor(c *informerCache, key kindKey, target runtime.Object) (*kind, error) {
	known, ok := t.kinds.Load(key)
	if !ok {
		k, err := c.makeKind(key, target)
		if err != nil {
			return nil, err
		}
		if k.uncached = t.uncached(key.gvk.GroupKind(), k.namespaced); !k.uncached {
			return c.ensureKind(key, target)
		}
		known, _ = t.kinds.LoadOrStore(key, k)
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
		if _, err := all[len(all)-1].store.NewQuery(o, form); err == nil { // the last to get an index
			return nil
		}
	}
	indexed, err := t.indexes(ctx)
	other, ok := indexed.(*informerCache)
	if !ok {
		return err
	}
	if other.optional.has(k.gvk) { // it has the kind only if that was installed before Setup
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client"
)

// optionalKinds are the kinds that the server need not have. The zero value has none.
type optionalKinds struct {
	marked       sync.Map                          // by schema.GroupVersionKind
	earlyIndexes map[earlyIndex]client.IndexerFunc // guarded by the cache's mu
	log          logr.Logger
}

// earlyIndex names a field index of an optional kind that is not installed yet.
type earlyIndex struct {
	kindKey
	field string
}

func (o *optionalKinds) mark(gvk schema.GroupVersionKind) { o.marked.Store(gvk, true) }

func (o *optionalKinds) has(gvk schema.GroupVersionKind) bool {
	_, marked := o.marked.Load(gvk)
	return marked
}

// indexLater keeps an index until its kind is cached. The caller holds the cache's mu.
func (o *optionalKinds) indexLater(index earlyIndex, values client.IndexerFunc, cached map[kindKey]*kind) error {
	if o.earlyIndexes[index] != nil {
		return indexConflict(index.gvk, index.field)
	}
	if o.earlyIndexes == nil {
		o.earlyIndexes = map[earlyIndex]client.IndexerFunc{}
	}
	o.earlyIndexes[index] = values
	o.addEarlyIndexes(cached) // the kind may have come meanwhile
	return nil
}

// addEarlyIndexes gives the cached kinds their indexes. The caller holds the cache's mu, so no read finds a kind without them.
func (o *optionalKinds) addEarlyIndexes(cached map[kindKey]*kind) {
	for index, values := range o.earlyIndexes {
		if k := cached[index.kindKey]; k != nil {
			delete(o.earlyIndexes, index)
			if err := k.addIndexers(store.FieldIndex(index.field, values)); err != nil {
				o.log.Error(err, "An index cannot be added to a kind that was installed")
			}
		}
	}
}

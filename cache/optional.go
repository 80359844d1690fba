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

// optionalKinds is the set of kinds that are allowed to be missing from the server, such as those
// of a CRD that may be installed later. The zero value is an empty set.
type optionalKinds struct {
	marked       sync.Map                          // the keys are of type schema.GroupVersionKind
	earlyIndexes map[earlyIndex]client.IndexerFunc // guarded by the cache's mu
	log          logr.Logger
}

// An earlyIndex identifies a field index that IndexField requested for an optional kind before the
// kind was installed. There is no informer to add it to yet, so it waits in earlyIndexes.
type earlyIndex struct {
	kindKey
	field string
}

func (o *optionalKinds) mark(gvk schema.GroupVersionKind) { o.marked.Store(gvk, true) }

func (o *optionalKinds) has(gvk schema.GroupVersionKind) bool {
	_, marked := o.marked.Load(gvk)
	return marked
}

// indexLater remembers a field index so that it is added once its kind is cached. The caller must
// hold the cache's mu.
func (o *optionalKinds) indexLater(index earlyIndex, values client.IndexerFunc, kinds map[kindKey]*kind) error {
	if o.earlyIndexes[index] != nil {
		return indexConflict(index.gvk, index.field)
	}

	if o.earlyIndexes == nil {
		o.earlyIndexes = map[earlyIndex]client.IndexerFunc{}
	}
	o.earlyIndexes[index] = values
	o.addEarlyIndexes(kinds) // the kind may have been installed and cached in the meantime
	return nil
}

// addEarlyIndexes adds each remembered index whose kind is now cached. The caller must hold the
// cache's mu, so that no read sees a kind without its indexes.
func (o *optionalKinds) addEarlyIndexes(kinds map[kindKey]*kind) {
	for index, values := range o.earlyIndexes {
		if k := kinds[index.kindKey]; k != nil {
			delete(o.earlyIndexes, index)
			if err := k.addIndexers(store.FieldIndex(index.field, values)); err != nil {
				o.log.Error(err, "Failed to add an index for a newly installed kind")
			}
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
)

// MarkOptional serves source.OptionalKind: the server need not have the kind of obj. If the kind is removed, its informers keep
// their handlers and indexes. They get empty lists, and reads go to the server until a watch works again.
func (c *informerCache) MarkOptional(obj client.Object) {
	if key, err := c.keyOf(obj); err == nil { // GetInformer reports the error
		c.optional.Store(key.gvk, true)
	}
}

func (c *informerCache) isOptional(gvk schema.GroupVersionKind) bool {
	_, marked := c.optional.Load(gvk)
	return marked
}

// isRemoved reports whether the error of a list or watch means that an optional kind is gone.
func (lw *listWatch) isRemoved(err error) bool {
	return apierrors.IsNotFound(err) && lw.isOptional(lw.gvk)
}

// reflectorFailed is the reflector's error handler.
func (lw *listWatch) reflectorFailed(ctx context.Context, reflector *toolscache.Reflector, err error) {
	if lw.isRemoved(err) {
		lw.health.failedQuietly(err)
	} else {
		lw.health.reflectorFailed(ctx, reflector, err)
	}
}

// noMatch returns the error that a read gets from the mapper for a kind that was never installed.
func noMatch(gvk schema.GroupVersionKind) error {
	return &meta.NoKindMatchError{GroupKind: gvk.GroupKind(), SearchedVersions: []string{gvk.Version}}
}

// earlyIndex names a field index of an optional kind that is not installed yet.
type earlyIndex struct {
	kindKey
	field string
}

// indexLater keeps an index until its kind is cached.
func (c *informerCache) indexLater(index earlyIndex, values client.IndexerFunc) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.earlyIndexes[index] != nil {
		return indexConflict(index.gvk, index.field)
	}
	c.earlyIndexes[index] = values
	c.addEarlyIndexes() // the kind may have come meanwhile
	return nil
}

// addEarlyIndexes gives the cached kinds their indexes. The caller holds mu, so no read finds a kind without them.
func (c *informerCache) addEarlyIndexes() {
	for index, values := range c.earlyIndexes {
		if k := c.kinds[index.kindKey]; k != nil {
			delete(c.earlyIndexes, index)
			if err := k.indexField(index.field, values); err != nil {
				c.log.Error(err, "An index cannot be added to a kind that was installed")
			}
		}
	}
}

func (k *kind) indexField(field string, values client.IndexerFunc) error {
	return kindInformer{k}.AddIndexers(toolscache.Indexers{fieldIndex + field: fieldFunction(values)})
}

func indexConflict(gvk schema.GroupVersionKind, field string) error {
	return fmt.Errorf("indexer conflict: %s has an index on field %q already; register it once, under a name of its own", gvk, field)
}

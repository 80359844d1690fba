// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"slices"
	"strings"

	toolscache "k8s.io/client-go/tools/cache"
)

// sharedInformer is what GetInformer returns for a kind with a single informer. Many programs assert that it is a
// SharedIndexInformer of client-go.
type sharedInformer struct {
	kindInformer
	clientGoInformer
	cache *informerCache
}

// clientGoInformer is one level deeper than kindInformer, so it supplies only the methods that the latter lacks.
type clientGoInformer struct{ toolscache.SharedIndexInformer }

var _ toolscache.SharedIndexInformer = sharedInformer{}

// HasSynced also works if the program runs the informer itself.
func (s sharedInformer) HasSynced() bool { return toolscache.IsDone(s.HasSyncedChecker()) }

func (s sharedInformer) HasSyncedChecker() toolscache.DoneChecker {
	return checker{s.Name(), s.kind.informers()[0].synced}
}

func (s sharedInformer) HasStarted() bool {
	inner, ok := s.SharedIndexInformer.(interface{ HasStarted() bool })
	return ok && inner.HasStarted()
}

func (s sharedInformer) GetStore() toolscache.Store { return s.GetIndexer() }

func (s sharedInformer) GetIndexer() toolscache.Indexer {
	return storeView{s.kind.informers()[0].index, s.kindInformer}
}

func (s sharedInformer) SetWatchErrorHandler(handler toolscache.WatchErrorHandler) error {
	return s.SetWatchErrorHandlerWithContext(func(_ context.Context, r *toolscache.Reflector, err error) { handler(r, err) })
}

// SetWatchErrorHandlerWithContext replaces the handler of the options. Reads that wait still learn of each failure.
func (s sharedInformer) SetWatchErrorHandlerWithContext(handler toolscache.WatchErrorHandlerWithContext) error {
	health := s.kind.informers()[0].lister.health
	if handler == nil {
		return s.SharedIndexInformer.SetWatchErrorHandlerWithContext(health.reflectorFailed)
	}
	return s.SharedIndexInformer.SetWatchErrorHandlerWithContext(func(ctx context.Context, r *toolscache.Reflector, err error) {
		handler(ctx, r, err)
		health.failedQuietly(err)
	})
}

// SetTransform replaces the transform of the options, so that it gets decoded objects, also those of live reads.
func (s sharedInformer) SetTransform(transform toolscache.TransformFunc) error {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	if s.cache.ctx != nil || s.HasStarted() {
		return errors.New("informer has already started")
	}
	i := s.kind.informers()[0]
	i.scope.transform = transform
	s.kind.hasPlainMetadata.Store(false)
	if i.lister.usersInformer {
		return i.shared.SetTransform(i.lister.transform)
	}
	return nil
}

// storeView shows an informer's store as client-go's listers expect it: with decoded objects, and without the cache's own
// indexes.
type storeView struct {
	toolscache.Indexer
	of kindInformer
}

func (v storeView) Get(obj any) (any, bool, error)         { return v.one(v.Indexer.Get(obj)) }
func (v storeView) GetByKey(key string) (any, bool, error) { return v.one(v.Indexer.GetByKey(key)) }

// List cannot return an error, so it logs and leaves out an object that cannot be decoded.
func (v storeView) List() []any {
	all := v.Indexer.List()
	for n, stored := range all {
		all[n] = v.of.convertOrLog(stored)
	}
	return slices.DeleteFunc(all, func(obj any) bool { return obj == nil })
}

func (v storeView) Index(name string, obj any) ([]any, error) {
	return v.many(v.Indexer.Index(name, obj))
}

func (v storeView) ByIndex(name, value string) ([]any, error) {
	return v.many(v.Indexer.ByIndex(name, value))
}

func (v storeView) ListIndexFuncValues(name string) []string {
	return slices.DeleteFunc(v.Indexer.ListIndexFuncValues(name), func(value string) bool {
		return strings.HasSuffix(value, indexFailed)
	})
}

func (v storeView) GetIndexers() toolscache.Indexers {
	visible := toolscache.Indexers{}
	for name, function := range v.Indexer.GetIndexers() {
		if !strings.HasPrefix(name, ownIndex) {
			visible[name] = function
		}
	}
	return visible
}

func (v storeView) AddIndexers(more toolscache.Indexers) error { return v.of.AddIndexers(more) }

func (v storeView) one(stored any, exists bool, err error) (any, bool, error) {
	if !exists || err != nil {
		return nil, false, err
	}
	obj, err := unpacked(stored)
	return obj, err == nil, err
}

func (v storeView) many(objects []any, err error) ([]any, error) {
	for n, stored := range objects {
		if objects[n], err = unpacked(stored); err != nil {
			return nil, err
		}
	}
	return objects, err
}

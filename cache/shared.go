// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"errors"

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
	return storeView{s.kind.informers()[0].store.View(), s.kind}
}

// SetTransform replaces the transform of the options, so that it gets decoded objects, also those of live reads.
func (s sharedInformer) SetTransform(transform toolscache.TransformFunc) error {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	if s.cache.ctx != nil || s.HasStarted() {
		return errors.New("informer has already started")
	}
	s.kind.hasPlainMetadata.Store(false)
	return s.SharedIndexInformer.SetTransform(transform)
}

// storeView adds indexes through the kind, which must know them.
type storeView struct {
	toolscache.Indexer
	of *kind
}

func (v storeView) AddIndexers(more toolscache.Indexers) error { return v.of.addIndexers(more) }

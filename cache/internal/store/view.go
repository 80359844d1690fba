// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"slices"
	"strings"

	toolscache "k8s.io/client-go/tools/cache"
)

// View returns the store as client-go's listers expect it: with decoded objects, and without the cache's own indexes.
func (s *Store) View() toolscache.Indexer { return view{s.inner, s} }

type view struct {
	toolscache.Indexer
	store *Store
}

func (v view) Get(obj any) (any, bool, error) { return v.one(v.Indexer.Get(obj)) }

func (v view) GetByKey(key string) (any, bool, error) { return v.one(v.Indexer.GetByKey(key)) }

// List cannot return an error, so it logs and leaves out an object that cannot be decoded.
func (v view) List() []any {
	all := v.Indexer.List()
	for n, stored := range all {
		all[n] = v.store.DecodedOrNil(stored)
	}
	return slices.DeleteFunc(all, func(obj any) bool { return obj == nil })
}

func (v view) Index(name string, obj any) ([]any, error) {
	return v.many(v.Indexer.Index(name, obj))
}

func (v view) ByIndex(name, value string) ([]any, error) {
	return v.many(v.Indexer.ByIndex(name, value))
}

func (v view) ListIndexFuncValues(name string) []string {
	return slices.DeleteFunc(v.Indexer.ListIndexFuncValues(name), func(value string) bool {
		return strings.HasSuffix(value, indexFailed)
	})
}

// GetIndexers takes the locks under which a List may add an index.
func (v view) GetIndexers() toolscache.Indexers {
	v.store.cursors.reading.Lock()
	defer v.store.cursors.reading.Unlock()
	v.store.mu.Lock()
	defer v.store.mu.Unlock()
	visible := toolscache.Indexers{}
	for name, function := range v.Indexer.GetIndexers() {
		if !strings.HasPrefix(name, ownIndex) {
			visible[name] = function
		}
	}
	return visible
}

func (v view) AddIndexers(more toolscache.Indexers) error { return v.store.AddIndexers(more) }

func (v view) one(stored any, exists bool, err error) (any, bool, error) {
	if !exists || err != nil {
		return nil, false, err
	}
	obj, err := Decoded(stored)
	return obj, err == nil, err
}

func (v view) many(objects []any, err error) ([]any, error) {
	for n, stored := range objects {
		if objects[n], err = Decoded(stored); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(objects, func(obj any) bool { return obj == nil }), err // see Filter
}

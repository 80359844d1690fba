// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"strings"
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/decoded"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// Store is a client-go Indexer that can also find objects by labels and by several fields.
type Store struct {
	inner      toolscache.Indexer
	gvk        schema.GroupVersionKind
	namespaced bool
	log        logr.Logger

	mu        sync.Mutex
	functions map[string]toolscache.IndexFunc // the user's functions, by name of the index
	labels    map[string]bool                 // label keys; true if there is an index
	sizes     map[bucket]int                  // of buckets with more than fewCandidates objects

	cursors cursors
	events  decoded.Events
}

// New wraps the Indexer of an informer. That of a user's informer may have indexes of fields already, or be nil.
func New(inner toolscache.Indexer, gvk schema.GroupVersionKind, namespaced bool, log logr.Logger) *Store {
	if apiutil.IsNil(inner) {
		inner = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc})
	}
	s := &Store{
		inner: inner, gvk: gvk, namespaced: namespaced, log: log, functions: map[string]toolscache.IndexFunc{}, labels: map[string]bool{},
		sizes: map[bucket]int{}, cursors: cursors{byQuery: map[string]*cursor{}},
	}
	for name, function := range inner.GetIndexers() {
		if strings.HasPrefix(name, fieldIndex) {
			s.functions[name] = s.ofStored(name, function)
		}
	}
	return s
}

// Get returns the stored object under a key, or nil.
func (s *Store) Get(key string) any {
	obj, _, _ := s.inner.GetByKey(key) // client-go's store returns no error
	return obj
}

// Events returns what keeps the objects of events decoded for the indexes and handlers of this store.
func (s *Store) Events() *decoded.Events { return &s.events }

// List returns all stored objects, in no particular order.
func (s *Store) List() []any { return s.inner.List() }

// Keys returns the keys of all objects, in no particular order.
func (s *Store) Keys() []string { return s.inner.ListKeys() }

// Version returns the resourceVersion of the last list, event or bookmark that the store has got.
func (s *Store) Version() string { return s.inner.LastStoreSyncResourceVersion() }

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// A snapshot is a set of objects from which a read can be answered: either the informer's store, or
// the response to a recent request. The interface lets the same code read from both.
type snapshot interface {
	ownwrites.Snapshot
	// Find returns the objects that a List selects.
	Find(*store.Query) ([]store.Item, error)
}

// A storeSnapshot reads from the informer's store. Despite its name, it keeps changing as events
// arrive.
type storeSnapshot struct{ reader *Reader }

func (s storeSnapshot) Version() string              { return s.reader.source.Version() }
func (s storeSnapshot) Get(key string) metav1.Object { return s.reader.stored(key) }

func (s storeSnapshot) Find(query *store.Query) ([]store.Item, error) {
	return s.reader.store.Find(query)
}

// A liveSnapshot reads from the response to a live read, meaning one that was sent to the API
// server.
type liveSnapshot struct {
	result *ownwrites.Fact
	store  *store.Store // provides the index functions for a List by fields
}

func (s liveSnapshot) Version() string { return s.result.Version() }

func (s liveSnapshot) Get(key string) metav1.Object {
	obj, _ := s.result.Objects[key].(metav1.Object)
	return obj
}

func (s liveSnapshot) Find(query *store.Query) ([]store.Item, error) {
	objects := make([]any, 0, len(s.result.Objects))
	for _, obj := range s.result.Objects {
		objects = append(objects, obj)
	}
	return s.store.Filter(objects, query)
}

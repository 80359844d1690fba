// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// A snapshot is a state of the server from which a read can take its objects.
type snapshot interface {
	ownwrites.Snapshot
	// Find returns the objects that a List selects.
	Find(*store.Query) ([]store.Item, error)
}

// A storeSnapshot is the informer's store, which keeps changing.
type storeSnapshot struct{ reader *Reader }

func (s storeSnapshot) Version() string              { return s.reader.source.Version() }
func (s storeSnapshot) Get(key string) metav1.Object { return s.reader.stored(key) }

func (s storeSnapshot) Find(query *store.Query) ([]store.Item, error) {
	return s.reader.store.Find(query)
}

// A liveSnapshot is the result of a live read.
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

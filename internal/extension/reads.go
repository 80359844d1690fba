// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
)

// Read describes a Get or a List of a client that has a Cache.
type Read struct {
	Cache Cache
	Kind  schema.GroupVersionKind // of a list: that of its items
	Into  runtime.Object          // the caller's object or list
	Live  bool                    // the API server answers, not the cache
	Key   types.NamespacedName    // of a List: only the namespace

	// IsMissing says that the kind was not installed a moment ago, so that the read fails without a request.
	IsMissing bool

	IsList bool
	Labels labels.Selector // may be nil
	Fields fields.Selector // may be nil
}

// ReadObserver is told of the reads that are made with a context. It must be safe for concurrent use.
type ReadObserver interface {
	// ObserveRead calls do, which makes the read, and returns its error. It may refuse the read instead.
	ObserveRead(ctx context.Context, read Read, do func() error) error
}

// ReadObserverKey is the key of a ReadObserver in a context.
type ReadObserverKey struct{}

// Feed is a kind in a cache, as the source of the changes that can affect a read. Two values are equal if they stand for the
// same informers.
type Feed interface {
	// Subscribe adds a handler to the present and later informers. It starts none.
	Subscribe(toolscache.ResourceEventHandler) (Subscription, error)

	// Namespaced reports whether the objects have namespaces.
	Namespaced() bool

	// IsStopped reports whether the kind has left the cache. It delivers no more events then.
	IsStopped() bool

	// IsRemoved reports whether the kind was removed from the server, and is not watched again yet.
	IsRemoved() bool

	// Version returns the resourceVersion of a stored object, which is empty if there is none. known is false if the objects
	// have not been listed.
	Version(types.NamespacedName) (version string, known bool)

	// IndexValues returns the values of an object in the index on a field. known is false if there is no such index, or if
	// its function fails.
	IndexValues(obj metav1.Object, field string) (values []string, known bool)
}

// Subscription is a handler of a Feed.
type Subscription interface {
	// Await starts the informers of a namespace, or of all if that is empty, and waits until the handler has got their first
	// list. It fails like a cached read, and if the handler would not hear of all that a read in the namespace can return.
	Await(ctx context.Context, namespace string) error

	// Cancel removes the handler.
	Cancel() error
}

// Hinter is a controller that has advice for its author.
type Hinter interface {
	// Hints returns sentences without a subject, such as "reads Secret, but does not watch it".
	Hints() []string
}

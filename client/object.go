// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// Object is any API object: a pointer to a Go type of an API, an *unstructured.Unstructured or a
// *metav1.PartialObjectMetadata.
type Object interface {
	metav1.Object
	runtime.Object
}

// ObjectList is a list of typed, unstructured or metadata-only objects.
type ObjectList interface {
	metav1.ListInterface
	runtime.Object
}

// ObjectKey identifies an object within its kind. Namespace is empty for cluster-scoped kinds.
type ObjectKey = types.NamespacedName

// ObjectKeyFromObject returns the key of obj, which must not be nil.
func ObjectKeyFromObject(obj Object) ObjectKey {
	return ObjectKey{Namespace: obj.GetNamespace(), Name: obj.GetName()}
}

// IndexerFunc returns the index values of an object, or none to leave the object out of the index. It is called
// again whenever the object changes. It must not change the object and must be safe for concurrent use.
//
// It should depend only on its object. If it reads other objects, the index keeps outdated values
// when those change. If it panics, lists by that index fail until the object is corrected or
// deleted. The log names the object, with the stack.
type IndexerFunc func(Object) []string

// FieldIndexer adds indexes to a cache.
type FieldIndexer interface {
	// IndexField adds an index for obj's kind. MatchingFields selects by the index under the name field. Only
	// the type and TypeMeta of obj are used. Adding the same field of a kind twice is an error. IndexField does
	// not wait for the cache to sync.
	IndexField(ctx context.Context, obj Object, field string, extractValue IndexerFunc) error
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"fmt"
	"hash/maphash"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// This file describes a write and reduces it to the hashes by which a Memory recognizes it later. A
// Memory has an entry for each written object, so it stores hashes instead of names and bodies.

// A Target identifies a series of similar writes: those to one object or subresource, by one field
// manager, with one content type.
type Target struct {
	Kind        schema.GroupVersionKind
	Namespace   string
	Name        string
	SubResource string
	Manager     string
	ContentType string
}

// A Write is an update, a patch or an apply. Either Body or Tree is set.
type Write struct {
	Target
	Query string         // the encoded URL query, which has the options of the write
	Body  []byte         // the encoded body
	Tree  map[string]any // the body of an apply, as decoded JSON
	Began time.Time      // taken before the write is sent
}

func (w *Write) isApply() bool { return w.ContentType == string(types.ApplyPatchType) }

// isEmptyPatch reports whether w is the patch that MergeFrom produces for two equal objects. Such a
// patch is empty, except for an optional optimistic lock, which must match the cached object.
func (w *Write) isEmptyPatch(cached metav1.Object) bool {
	patchType := types.PatchType(w.ContentType)
	if patchType != types.MergePatchType && patchType != types.StrategicMergePatchType {
		return false
	}
	if string(w.Body) == "{}" {
		return true
	}

	onlyLock := `{"metadata":{"resourceVersion":"` + cached.GetResourceVersion() + `"}}`
	return string(w.Body) == onlyLock
}

// seed is random, so the hashes in this file are valid only within one process.
var seed = maphash.MakeSeed()

// A targetKey is the hash of a Target.
type targetKey uint64

func (t Target) key() targetKey { return targetKey(maphash.Comparable(seed, t)) }

// A writeType is the hash of a write without its body or its object's name and namespace. For
// example, all merge patches of pods by one manager with the same options share a type.
type writeType uint64

func (w *Write) writeType() writeType {
	anyObject := w.Target
	anyObject.Namespace, anyObject.Name = "", ""
	return writeType(maphash.Comparable(seed, anyObject) ^ maphash.String(seed, w.Query))
}

// An objectState is the hash of an object's UID and resourceVersion. It changes whenever the object
// is changed or replaced.
type objectState uint64

func stateOf(obj metav1.Object) objectState {
	version := [2]string{string(obj.GetUID()), obj.GetResourceVersion()}
	return objectState(maphash.Comparable(seed, version))
}

// hash returns a hash of the body and the query, which distinguishes writes to the same target.
func (w *Write) hash() uint64 {
	return maphash.Bytes(seed, w.Body) ^ hashJSON(w.Tree) ^ maphash.String(seed, w.Query)
}

// hashJSON hashes a decoded JSON value. The hash also covers the value's type, so that {} differs
// from [], and 1 from "1".
func hashJSON(node any) uint64 {
	switch node := node.(type) {
	case string:
		return maphash.String(seed, node)

	case map[string]any:
		// Use a sum, so that the order of the fields doesn't matter.
		var sum uint64
		for name, value := range node {
			sum += hashPair(maphash.String(seed, name), hashJSON(value))
		}
		return hashPair('{', sum)

	case []any:
		// Chain the hashes, so that the order of the items does matter.
		var chain uint64
		for _, item := range node {
			chain = hashPair(chain, hashJSON(item))
		}
		return hashPair('[', chain)

	default:
		// Invert the bits to distinguish a number, a boolean or null from a string with the same text.
		return ^maphash.String(seed, fmt.Sprint(node))
	}
}

func hashPair(first, second uint64) uint64 {
	return maphash.Comparable(seed, [2]uint64{first, second})
}

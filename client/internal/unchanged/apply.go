// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"bytes"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// This file decides whether a server-side apply is already in effect.
//
// An apply sets values, and makes its field manager the owner of exactly the fields in its body.
// The server records them as a field set in the manager's entry of managedFields:
//
//	body:       {"metadata": {"name": "web", "labels": {"app": "web"}}, "data": {"k": "v"}}
//	field set:  {"f:metadata": {"f:labels": {"f:app": {}}}, "f:data": {"f:k": {}}}
//
// An apply is therefore in effect if the object has the body's values and the field set lists
// exactly the body's fields. comparison.sameFields checks both. This file prepares its input, and
// handles the fields that nobody owns, such as the name above.
//
// Throughout, want is a part of the body, and have is the corresponding part of the object. An
// owners value holds the field sets for that part: ours is the applying manager's, and others come
// from all other entries.

// metadataElement is the key of an object's metadata in a field set.
const metadataElement = "f:metadata"

// applied reports whether the apply w is already in effect in obj. It returns false if it cannot
// tell. objJSON is obj encoded as JSON, or nil if obj can be read directly; see jsonIfCustom.
func applied(w *Write, obj metav1.Object, objJSON []byte) (inEffect bool) {
	// structured-merge-diff panics on a RawExtension that is not JSON. It reads obj lazily, so that
	// can happen at any point of the comparison.
	defer func() {
		if recover() != nil {
			inEffect = false
		}
	}()

	want, ok := decodeBody(w)
	if !ok {
		return false
	}
	objectOwners, ok := ownersOf(w, want, obj)
	if !ok {
		return false
	}
	have, err := valueOf(obj, objJSON)
	if err != nil {
		return false
	}

	c := comparison{
		allocator:        value.NewFreelistAllocator(),
		defaultsFieldRef: mayDefaultFieldRef(w, obj),
	}
	metadataOwners := objectOwners.at([]byte(metadataElement))
	if !c.sameMetadata(metadataOwners, want, have) {
		return false
	}

	// Remove what needs no further comparison, and compare the rest.
	objectOwners.dropMetadata(metadataOwners)
	delete(want, "metadata")
	c.dropEqual(want, have, "apiVersion", "kind") // no field set lists these
	return c.sameFields(objectOwners, want, have)
}

// dropMetadata removes f:metadata from our field set, once its fields have been compared.
func (o *owners) dropMetadata(metadataOwners owners) {
	if metadataOwners.count() == 0 {
		// If our field set lists f:metadata with nothing inside, sending the apply would remove that
		// entry, which is a change to managedFields. Keep it, so that the comparison fails.
		return
	}
	o.ours = slices.DeleteFunc(o.ours, isMetadataElement)
}

func isMetadataElement(element rawjson.Member) bool { return string(element.Name) == metadataElement }

// decodeBody returns the body of w as a map from which the caller may delete keys. ok is false if
// the body is not JSON or has a duplicate key.
func decodeBody(w *Write) (body object, ok bool) {
	if w.Tree != nil {
		return maps.Clone(w.Tree), true
	}
	strictErrs, err := kjson.UnmarshalStrict(w.Body, &body)
	return body, err == nil && len(strictErrs) == 0
}

// ownersOf splits the managedFields of obj into the field set of the apply w and all the others. ok
// is false if w has no field set yet, or if any entry is unreadable.
func ownersOf(w *Write, body object, obj metav1.Object) (objectOwners owners, ok bool) {
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 == nil {
			return owners{}, false
		}
		fields, isObject := rawjson.ObjectOf(entry.FieldsV1.GetRawBytes())
		if !isObject {
			return owners{}, false
		}

		// A field set is valid only for the API version in which it was applied.
		if isEntryOf(w, entry) && body["apiVersion"] == entry.APIVersion {
			objectOwners.ours = fields
		} else {
			objectOwners.others = append(objectOwners.others, fields)
		}
	}
	return objectOwners, objectOwners.ours != nil
}

// isEntryOf reports whether entry is the managedFields entry that the apply w would replace.
func isEntryOf(w *Write, entry metav1.ManagedFieldsEntry) bool {
	return entry.Manager == w.Manager &&
		entry.Operation == metav1.ManagedFieldsOperationApply &&
		entry.Subresource == w.SubResource
}

// sameMetadata reports whether the metadata of the body want is in effect in the object have.
func (c comparison) sameMetadata(metadataOwners owners, want object, have value.Value) bool {
	wantMetadata, ok := want["metadata"].(object)
	if !ok {
		return false
	}
	haveMetadata, ok := have.AsMap().Get("metadata")
	if !ok {
		return false
	}

	// These fields identify the object or are preconditions, so no field set lists them. If one of
	// them differs, it is not dropped, which makes sameFields fail.
	wantMetadata = maps.Clone(wantMetadata)
	c.dropEqual(wantMetadata, haveMetadata, "name", "namespace", "uid", "resourceVersion")
	return c.sameFields(metadataOwners, wantMetadata, haveMetadata)
}

// mayDefaultFieldRef reports whether the comparison may fill in the default apiVersion of a
// fieldRef, as in a container's environment variable:
//
//	body:    {"fieldRef": {"fieldPath": "metadata.name"}}
//	object:  {"fieldRef": {"fieldPath": "metadata.name", "apiVersion": "v1"}}
//
// A fieldRef is owned and compared as a whole, so without the default these two never match.
//
// The server compares them before it fills in the default, so it treats the apply as a change. The
// value ends up the same, but managedFields can change in two ways, and we must rule out both:
//
//   - Other managers lose the fieldRef. That cannot happen if only one manager owns fieldRefs.
//   - The entry of w gets a new time, which moves it behind the other applies. That cannot happen
//     if it is the last one already.
func mayDefaultFieldRef(w *Write, obj metav1.Object) bool {
	entries := obj.GetManagedFields()
	return countFieldRefOwners(entries) == 1 && hasPodSpecs(w.Kind.Group) && isLastApply(w, entries)
}

func countFieldRefOwners(entries []metav1.ManagedFieldsEntry) int {
	count := 0
	for _, entry := range entries {
		if entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:fieldRef"`)) {
			count++
		}
	}
	return count
}

// hasPodSpecs reports whether group is a built-in API group with pods or pod templates. We know the
// default of a fieldRef only for those groups.
func hasPodSpecs(group string) bool {
	const coreGroup = ""
	return group == coreGroup || group == "apps" || group == "batch"
}

// isLastApply reports whether no entry of another apply follows that of w.
func isLastApply(w *Write, entries []metav1.ManagedFieldsEntry) bool {
	for _, entry := range slices.Backward(entries) {
		if entry.Operation == metav1.ManagedFieldsOperationApply {
			return isEntryOf(w, entry)
		}
	}
	return true
}

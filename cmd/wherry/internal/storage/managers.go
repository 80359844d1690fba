// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// Whoever changes an owner reference becomes its only field manager, and server-side apply does not
// remove what another manager has. If this command stayed a manager, an operator could no longer
// release a dependent, which would then be deleted with its owner. So a second patch, which changes
// only the managed fields, gives the reference back. This file computes that patch.

// isOwnEntry reports whether e lists fields that a run of this command has taken over.
func isOwnEntry(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == fieldManager && e.Subresource == ""
}

// giveBackFields returns the changes that remove this command from the field managers of obj, and
// whether there are any. Each of its fields goes back to the managers that have it in former.
func giveBackFields(obj *metav1.PartialObjectMetadata, former []metav1.ManagedFieldsEntry) (changes, bool) {
	if !slices.ContainsFunc(obj.ManagedFields, isOwnEntry) {
		return changes{}, false
	}

	var entries []metav1.ManagedFieldsEntry
	taken := fieldpath.NewSet()
	for _, e := range obj.ManagedFields {
		if isOwnEntry(e) {
			taken = taken.Union(fieldSet(e))
		} else {
			entries = append(entries, e)
		}
	}

	for _, e := range former {
		lost := fieldSet(e).Intersection(taken)
		if !isOwnEntry(e) && !lost.Empty() {
			entries = addEntry(entries, withFields(e, lost))
		}
	}

	// Removing the last entry would not help: the next apply would then assign every field to the
	// manager "before-first-apply". A later run can remove it, once the object has another manager.
	return changes{ResourceVersion: obj.ResourceVersion, ManagedFields: entries}, len(entries) > 0
}

// addEntry adds e to entries. If its manager already has an entry, the fields of the two are merged,
// because the server would keep only one.
func addEntry(entries []metav1.ManagedFieldsEntry, e metav1.ManagedFieldsEntry) []metav1.ManagedFieldsEntry {
	for i, other := range entries {
		if isSameManager(other, e) {
			entries[i] = withFields(other, fieldSet(other).Union(fieldSet(e)))
			return entries
		}
	}
	return append(entries, e)
}

// isSameManager reports whether the server regards two entries as one. It keeps updates through
// different versions apart, but not applies.
func isSameManager(a, b metav1.ManagedFieldsEntry) bool {
	if a.Manager != b.Manager || a.Operation != b.Operation || a.Subresource != b.Subresource {
		return false
	}
	return a.Operation == metav1.ManagedFieldsOperationApply || a.APIVersion == b.APIVersion
}

// withFields returns e with other fields.
func withFields(e metav1.ManagedFieldsEntry, fields *fieldpath.Set) metav1.ManagedFieldsEntry {
	if text, err := fields.ToJSON(); err == nil { // the fields were read from JSON, so this succeeds
		e.FieldsV1 = metav1.NewFieldsV1(string(text))
	}
	return e
}

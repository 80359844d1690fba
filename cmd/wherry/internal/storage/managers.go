// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// This file computes the patch that returns an owner reference to its former field managers.
//
// Whoever changes an owner reference becomes its sole field manager, and server-side apply does not
// remove fields that another manager owns. If this command remained a manager, an operator could no
// longer release a dependent, which would then be deleted along with its owner. To prevent this,
// the command sends a second patch that changes only the managed fields.

// isOwnEntry reports whether e lists fields that a run of this command has taken over.
func isOwnEntry(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == fieldManager && e.Subresource == ""
}

// giveBackFields returns a patch that removes this command from the field managers of obj, and
// reports whether the patch should be sent. former holds the object's managed fields from before
// this command changed it. Each field that the command took over goes back to the managers that
// owned it then.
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

	// Never remove the last entry, or the next apply would assign every field to the
	// "before-first-apply" manager. A later run can remove it once the object has another manager.
	return changes{ResourceVersion: obj.ResourceVersion, ManagedFields: entries}, len(entries) > 0
}

// addEntry adds e to entries. If e's manager already has an entry, addEntry merges their fields,
// because the server would keep only one of the two.
func addEntry(entries []metav1.ManagedFieldsEntry, e metav1.ManagedFieldsEntry) []metav1.ManagedFieldsEntry {
	for i, other := range entries {
		if isSameManager(other, e) {
			entries[i] = withFields(other, fieldSet(other).Union(fieldSet(e)))
			return entries
		}
	}
	return append(entries, e)
}

// isSameManager reports whether the server treats two entries as the same manager. It distinguishes
// updates made through different API versions, but not applies.
func isSameManager(a, b metav1.ManagedFieldsEntry) bool {
	if a.Manager != b.Manager || a.Operation != b.Operation || a.Subresource != b.Subresource {
		return false
	}
	return a.Operation == metav1.ManagedFieldsOperationApply || a.APIVersion == b.APIVersion
}

// withFields returns a copy of e with its fields replaced.
func withFields(e metav1.ManagedFieldsEntry, fields *fieldpath.Set) metav1.ManagedFieldsEntry {
	if text, err := fields.ToJSON(); err == nil { // the fields were read from JSON, so this succeeds
		e.FieldsV1 = metav1.NewFieldsV1(string(text))
	}
	return e
}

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

// applied reports whether the apply w is already in effect: its field manager owns exactly the
// fields in the body, and obj has the same values in them. objJSON is the result of jsonIfCustom.
func applied(w *Write, obj metav1.Object, objJSON []byte) bool {
	// structured-merge-diff panics on a RawExtension that is not JSON. applied then returns false,
	// so the write is sent.
	defer func() { _ = recover() }()

	want := maps.Clone(w.Tree)
	if want == nil {
		if strictErrs, err := kjson.UnmarshalStrict(w.Body, &want); err != nil || len(strictErrs) > 0 {
			return false
		}
	}

	fieldSets := ownersOf(w, want, obj)
	wantMeta, hasMeta := want["metadata"].(object)
	have, err := valueOf(obj, objJSON)
	if fieldSets.ours == nil || !hasMeta || err != nil {
		return false
	}
	haveMeta, hasMeta := have.AsMap().Get("metadata")
	if !hasMeta {
		return false
	}

	c := comparison{allocator: value.NewFreelistAllocator(), defaultsFieldRef: defaultsFieldRef(w, obj)}

	// These fields identify the object or are preconditions, so no manager owns them. One that
	// differs is not dropped, and makes sameFields fail.
	wantMeta = maps.Clone(wantMeta)
	c.dropEqual(wantMeta, haveMeta, "name", "namespace", "uid", "resourceVersion")
	c.dropEqual(want, have, "apiVersion", "kind")
	if !c.sameFields(fieldSets.at([]byte("f:metadata")), wantMeta, haveMeta) {
		return false
	}

	// Compare everything else. If the body sets no other metadata, f:metadata stays in the field
	// set, so that the comparison fails if the manager still owns some.
	delete(want, "metadata")
	if len(wantMeta) > 0 {
		fieldSets.ours = slices.DeleteFunc(fieldSets.ours, func(m rawjson.Member) bool {
			return string(m.Name) == "f:metadata"
		})
	}
	return c.sameFields(fieldSets, want, have)
}

// ownersOf splits the managedFields of obj into the field set of the apply w and all the others. It
// returns no field sets if any entry is unreadable.
func ownersOf(w *Write, body object, obj metav1.Object) (fieldSets owners) {
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 == nil {
			return owners{}
		}

		fields, ok := rawjson.ObjectOf(entry.FieldsV1.GetRawBytes())
		switch {
		case !ok:
			return owners{}
		case isEntryOf(w, body, entry):
			fieldSets.ours = fields
		default:
			fieldSets.others = append(fieldSets.others, fields)
		}
	}
	return fieldSets
}

// isEntryOf reports whether entry is the managedFields entry that the apply w would replace.
func isEntryOf(w *Write, body object, entry metav1.ManagedFieldsEntry) bool {
	return entry.Manager == w.Manager && entry.Operation == metav1.ManagedFieldsOperationApply &&
		entry.Subresource == w.SubResource && body["apiVersion"] == entry.APIVersion
}

// defaultsFieldRef reports whether the comparison may fill in the default apiVersion of a fieldRef,
// as in an environment variable. That is the only common default inside an atomic value.
//
// If the body omits that apiVersion, the server sees a change until it has applied the defaults. It
// then takes the field away from other managers, and updates the timestamp of the managedFields
// entry. So skipping is safe only if a single manager owns fieldRefs, and the entries would keep
// their order.
func defaultsFieldRef(w *Write, obj metav1.Object) bool {
	ownerCount := 0
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:fieldRef"`)) {
			ownerCount++
		}
	}
	return ownerCount == 1 && slices.Contains([]string{"", "apps", "batch"}, w.Kind.Group) && !mayReorder(w, obj)
}

// mayReorder reports whether the last apply entry in managedFields belongs to another manager or
// subresource than w. The server sorts the entries by time, so a new timestamp on the entry of w
// would then change their order.
func mayReorder(w *Write, obj metav1.Object) (otherIsLast bool) {
	for _, entry := range obj.GetManagedFields() {
		if entry.Operation == metav1.ManagedFieldsOperationApply {
			otherIsLast = entry.Manager != w.Manager || entry.Subresource != w.SubResource
		}
	}
	return otherIsLast
}

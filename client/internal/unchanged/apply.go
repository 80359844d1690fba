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

// applied reports whether the manager of an apply owns exactly the fields of its body, and they have these values.
func applied(w *Write, obj metav1.Object, objJSON []byte) bool {
	// structured-merge-diff panics at a RawExtension that is no JSON. The write is then sent.
	defer func() { _ = recover() }()

	want := maps.Clone(w.Tree)
	if want == nil {
		if repeated, err := kjson.UnmarshalStrict(w.Body, &want); err != nil || len(repeated) > 0 {
			return false
		}
	}

	all := ownersOf(w, want, obj)
	wantMeta, hasMeta := want["metadata"].(object)
	have, err := valueOf(obj, objJSON)
	if all.ours == nil || !hasMeta || err != nil {
		return false
	}
	haveMeta, hasMeta := have.AsMap().Get("metadata")
	if !hasMeta {
		return false
	}

	c := comparison{allocator: value.NewFreelistAllocator(), defaultsFieldRef: defaultsFieldRef(w, obj)}
	// These name the object, or are preconditions. Nobody owns them.
	wantMeta = maps.Clone(wantMeta)
	c.dropEqual(wantMeta, haveMeta, "name", "namespace", "uid", "resourceVersion")
	c.dropEqual(want, have, "apiVersion", "kind")
	if !c.sameFields(all.at([]byte("f:metadata")), wantMeta, haveMeta) {
		return false
	}

	// The metadata is compared, so leave it out of the rest.
	delete(want, "metadata")
	if len(wantMeta) > 0 {
		all.ours = slices.DeleteFunc(all.ours, func(m rawjson.Member) bool { return string(m.Name) == "f:metadata" })
	}
	return c.sameFields(all, want, have)
}

// ownersOf returns the field sets of an object, or none if one is unreadable.
func ownersOf(w *Write, body object, obj metav1.Object) (all owners) {
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 == nil {
			return owners{}
		}
		fields, ok := rawjson.ObjectOf(entry.FieldsV1.GetRawBytes())
		switch {
		case !ok:
			return owners{}
		case isEntryOf(w, body, entry):
			all.ours = fields
		default:
			all.others = append(all.others, fields)
		}
	}
	return all
}

// isEntryOf reports whether an entry of managedFields is the one that an apply replaces.
func isEntryOf(w *Write, body object, entry metav1.ManagedFieldsEntry) bool {
	return entry.Manager == w.Manager && entry.Operation == metav1.ManagedFieldsOperationApply &&
		entry.Subresource == w.SubResource && body["apiVersion"] == entry.APIVersion
}

// defaultsFieldRef reports whether the body may lack the one common default inside an atomic value:
// the apiVersion of a variable's fieldRef. The server sees a change there at first, so it would
// take the field from other owners, and renew the entry's time.
func defaultsFieldRef(w *Write, obj metav1.Object) bool {
	owners := 0
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:fieldRef"`)) {
			owners++
		}
	}
	return owners == 1 && slices.Contains([]string{"", "apps", "batch"}, w.Kind.Group) && !mayReorder(w, obj)
}

// mayReorder reports whether another apply follows this one in managedFields. The server sorts them by their time, so a new
// time for this one would change their order.
func mayReorder(w *Write, obj metav1.Object) (followed bool) {
	for _, entry := range obj.GetManagedFields() {
		if entry.Operation == metav1.ManagedFieldsOperationApply {
			followed = entry.Manager != w.Manager || entry.Subresource != w.SubResource
		}
	}
	return followed
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// The functions below walk three JSON documents together: the sets of fields in managedFields, what an apply wants, and what the
// object has. structured-merge-diff would need the kind's schema for that. They decode almost nothing, because a restart compares
// every child.

// owners are the field sets at one place of an object.
type owners struct {
	ours   rawjson.Object   // of the apply's manager; nil if it owns nothing there
	others []rawjson.Object // of the other managers that own something below
}

// at returns the owners of an element, such as f:spec.
func (o owners) at(element []byte) (below owners) {
	below.ours = objectOf(o.ours.Get(element))
	for _, fields := range o.others {
		if parts := objectOf(fields.Get(element)); len(parts) > 0 {
			below.others = append(below.others, parts)
		}
	}
	return below
}

// count returns the number of our elements, without the one that stands for the value itself.
func (o owners) count() int {
	if o.ours.Get([]byte(".")) != nil {
		return len(o.ours) - 1
	}
	return len(o.ours)
}

// objectOf returns nil for anything but an object.
func objectOf(text []byte) rawjson.Object {
	object, _ := rawjson.ObjectOf(text)
	return object
}

// applied reports whether the manager of an apply owns exactly the fields of its body, and they have these values.
func applied(w *Write, obj metav1.Object, objJSON []byte) bool {
	body := withFieldRefDefaults(w, obj)
	if !json.Valid(body) {
		return false
	}
	want, have := objectOf(body), objectOf(objJSON)
	var all owners
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 == nil {
			return false
		}
		fields, ok := rawjson.ObjectOf(entry.FieldsV1.GetRawBytes()) // valid, because objJSON has it
		switch {
		case !ok:
			return false
		case isEntryOf(w, want, entry):
			all.ours = fields
		default:
			all.others = append(all.others, fields)
		}
	}
	if all.ours == nil {
		return false
	}
	// These name the object, or are preconditions. Nobody owns them.
	metadata := []byte("metadata")
	haveMeta := objectOf(have.Get(metadata))
	wantMeta, ok := rawjson.ObjectOf(want.Get(metadata))
	wantMeta = withoutEqual(wantMeta, haveMeta, "name", "namespace", "uid", "resourceVersion")
	want = withoutEqual(want, have, "apiVersion", "kind")
	if !ok || !sameFields(all.at([]byte("f:metadata")), wantMeta, haveMeta) {
		return false
	}
	want = slices.DeleteFunc(want, func(m rawjson.Member) bool { return string(m.Name) == "metadata" })
	if len(wantMeta) > 0 {
		all.ours = slices.DeleteFunc(all.ours, func(m rawjson.Member) bool { return string(m.Name) == "f:metadata" })
	}
	return sameFields(all, want, have)
}

// isEntryOf reports whether an entry of managedFields is the one that an apply replaces.
func isEntryOf(w *Write, body rawjson.Object, entry metav1.ManagedFieldsEntry) bool {
	return entry.Manager == w.Manager && entry.Operation == metav1.ManagedFieldsOperationApply &&
		entry.Subresource == w.SubResource && string(body.Get([]byte("apiVersion"))) == `"`+entry.APIVersion+`"`
}

// withFieldRefDefaults returns the body with the one common default inside an atomic value: the apiVersion of a variable's
// fieldRef. The server sees a change there at first, so it would take the field from other owners, and renew the entry's time.
func withFieldRefDefaults(w *Write, obj metav1.Object) []byte {
	owners := 0
	for _, entry := range obj.GetManagedFields() {
		if entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:fieldRef"`)) {
			owners++
		}
	}
	if owners != 1 || !slices.Contains([]string{"", "apps", "batch"}, w.Kind.Group) || mayReorder(w, obj) {
		return w.Body
	}
	const before, after = `"valueFrom":{"fieldRef":{`, `"fieldPath":`
	return bytes.ReplaceAll(w.Body, []byte(before+after), []byte(before+`"apiVersion":"v1",`+after))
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

// withoutEqual removes those of the named members of want that have has too.
func withoutEqual(want, have rawjson.Object, names ...string) rawjson.Object {
	return slices.DeleteFunc(want, func(m rawjson.Member) bool {
		return slices.Contains(names, string(m.Name)) && isEqual(m.Value, have.Get(m.Name))
	})
}

// isEqual compares two values, of which the second may be missing.
func isEqual(a, b []byte) bool {
	isPlainText := func(value []byte) bool { return value[0] == '"' && bytes.IndexByte(value, '\\') < 0 }
	switch {
	case len(a) == 0 || len(b) == 0:
		return false
	case bytes.Equal(a, b):
		return true
	case isPlainText(a) && isPlainText(b):
		return false
	}
	var first, second any
	return utiljson.Unmarshal(a, &first) == nil && utiljson.Unmarshal(b, &second) == nil && reflect.DeepEqual(first, second)
}

// same compares the values at one place.
func same(o owners, want, have []byte) bool {
	if len(o.ours) == 0 {
		// If others own parts of the value, it is not atomic: the manager has applied an empty one, and would now share them.
		return o.ours != nil && o.others == nil && isEqual(want, have)
	}
	if fields, ok := rawjson.ObjectOf(want); ok {
		return sameFields(o, fields, objectOf(have))
	}
	items, ok := rawjson.ItemsOf(want)
	stored, _ := rawjson.ItemsOf(have)
	return ok && sameItems(o, items, stored)
}

func sameFields(o owners, want, have rawjson.Object) bool {
	var room [64]byte
	for _, field := range want {
		element := append(append(room[:0], "f:"...), field.Name...)
		actual := have.Get(field.Name)
		if actual == nil || !same(o.at(element), field.Value, actual) {
			return false
		}
	}
	return len(want) == o.count()
}

// maxItems limits the lists that are compared, because that takes quadratic time.
const maxItems = 256

// sameItems also compares the order of the manager's items, which an apply restores.
func sameItems(o owners, want, have [][]byte) bool {
	if len(want) != o.count() || len(have) > maxItems {
		return false
	}
	items := make([]item, len(have))
	for i, text := range have {
		items[i] = item{text: text, fields: objectOf(text)}
	}
	for _, element := range o.ours {
		if string(element.Name) == "." {
			continue
		}
		matches := itemMatcher(element.Name)
		at := slices.IndexFunc(items, matches)
		if at < 0 || slices.ContainsFunc(items[at+1:], matches) {
			return false
		}
		items[at].element = element.Name
	}
	for _, stored := range items {
		if stored.element == nil {
			continue
		}
		if !same(o.at(stored.element), want[0], stored.text) {
			return false
		}
		want = want[1:]
	}
	return len(want) == 0
}

// item is a stored item of a list.
type item struct {
	text    []byte
	fields  rawjson.Object // nil for a plain value
	element []byte         // its name in our field set, or nil
}

// itemMatcher returns a test for the item that an element names: by its keys, such as k:{"name":"web"}, or by its value.
func itemMatcher(element []byte) func(item) bool {
	by, identity, _ := bytes.Cut(element, []byte(":"))
	if !json.Valid(identity) {
		return func(item) bool { return false }
	}
	if string(by) == "v" {
		return func(stored item) bool { return isEqual(identity, stored.text) }
	}
	keys := objectOf(identity)
	return func(stored item) bool {
		for _, key := range keys {
			if !isEqual(key.Value, stored.fields.Get(key.Name)) {
				return false
			}
		}
		return len(keys) > 0
	}
}

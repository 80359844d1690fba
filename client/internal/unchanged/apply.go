// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// tree is a JSON object. The functions below walk three of them together: a set of fields in the format of managedFields,
// what an apply wants, and what the object has. structured-merge-diff would need the kind's schema for that.
type tree = map[string]any

// applied reports whether the manager of an apply owns exactly the fields of its body, and they have these values.
func applied(w *Write, obj metav1.Object, objJSON []byte) bool {
	var want, have, owned tree
	if utiljson.Unmarshal(withFieldRefDefaults(w, obj), &want) != nil || utiljson.Unmarshal(objJSON, &have) != nil {
		return false
	}
	var all []tree
	for _, entry := range obj.GetManagedFields() {
		var fields tree
		if entry.FieldsV1 == nil || utiljson.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields) != nil {
			return false
		}
		all = append(all, fields)
		if entry.Manager == w.Manager && entry.Operation == metav1.ManagedFieldsOperationApply &&
			entry.Subresource == w.SubResource && entry.APIVersion == want["apiVersion"] {
			owned = fields
		}
	}
	// These name the object, or are preconditions. Nobody owns them.
	dropEqual(want, have, "apiVersion", "kind")
	dropEqual(child(want, "metadata"), child(have, "metadata"), "name", "namespace", "uid", "resourceVersion")
	if len(child(want, "metadata")) == 0 {
		delete(want, "metadata")
	}
	return owned != nil && sameObject(owned, all, want, have)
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

func dropEqual(want, have tree, names ...string) {
	for _, name := range names {
		if text, ok := want[name].(string); ok && text == have[name] {
			delete(want, name)
		}
	}
}

func child(parent tree, name string) tree {
	t, _ := parent[name].(tree)
	return t
}

// same compares the values of one element of the field sets: those that the manager owns, and those of all managers.
func same(element string, owned tree, all []tree, want, have any) bool {
	var below []tree
	for _, fields := range all {
		if parts := child(fields, element); len(parts) > 0 {
			below = append(below, parts)
		}
	}
	if owned = child(owned, element); len(owned) == 0 {
		// If others own parts of the value, it is not atomic: the manager has applied an empty one, and would now share them.
		return owned != nil && below == nil && reflect.DeepEqual(want, have)
	}
	switch want := want.(type) {
	case tree:
		have, _ := have.(tree)
		return sameObject(owned, below, want, have)
	case []any:
		have, _ := have.([]any)
		return sameList(owned, below, want, have)
	}
	return false
}

func sameObject(owned tree, all []tree, want, have tree) bool {
	for name, value := range want {
		if actual, exists := have[name]; !exists || !same("f:"+name, owned, all, value, actual) {
			return false
		}
	}
	return len(want) == countParts(owned)
}

// maxItems limits the lists that are compared, because that takes quadratic time.
const maxItems = 256

// sameList also compares the order of the manager's items, which an apply restores.
func sameList(owned tree, all []tree, want, have []any) bool {
	if len(want) != countParts(owned) || len(have) > maxItems {
		return false
	}
	elements := make([]string, len(have))
	for element := range owned {
		if element == "." {
			continue
		}
		matches := itemMatcher(element)
		at := slices.IndexFunc(have, matches)
		if at < 0 || slices.ContainsFunc(have[at+1:], matches) {
			return false
		}
		elements[at] = element
	}
	for at, element := range elements {
		if element == "" {
			continue
		}
		if !same(element, owned, all, want[0], have[at]) {
			return false
		}
		want = want[1:]
	}
	return len(want) == 0
}

// itemMatcher returns a test for the item that an element names: by its keys, such as k:{"name":"web"}, or by its value.
func itemMatcher(element string) func(item any) bool {
	by, text, _ := strings.Cut(element, ":")
	var identity any
	valid := utiljson.Unmarshal([]byte(text), &identity) == nil
	keys, _ := identity.(tree)
	return func(item any) bool {
		if by == "v" {
			return valid && reflect.DeepEqual(identity, item)
		}
		fields, _ := item.(tree)
		for name, value := range keys {
			if !reflect.DeepEqual(fields[name], value) {
				return false
			}
		}
		return len(keys) > 0
	}
}

// countParts returns the number of elements of a field set, without the one that stands for the value itself.
func countParts(fields tree) int {
	if _, self := fields["."]; self {
		return len(fields) - 1
	}
	return len(fields)
}

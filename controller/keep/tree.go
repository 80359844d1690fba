// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client"
)

// tree is a JSON object.
type tree = map[string]any

// treeOf returns the JSON of obj, which shares nothing with it. A deep copy would panic at an int in an unstructured object.
func treeOf(obj client.Object) (content tree, err error) {
	data, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	err = utiljson.Unmarshal(data, &content)
	return content, err
}

// dropNulls removes the fields that are null, at any depth.
func dropNulls(node any) {
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			dropNulls(item)
		}
	case tree:
		for name, value := range node {
			if value == nil {
				delete(node, name)
			}
			dropNulls(value)
		}
	}
}

// dropUnset removes from the JSON of v what the program has not set, but an apply would own: nulls, and zero structs such
// as "targetPort: 0", on which omitempty has no effect. Pointers to zero values, map entries and list items stay.
func dropUnset(v reflect.Value, node any) {
	if v = reflect.Indirect(v); !v.IsValid() || encodesItself(v.Type()) {
		return
	}
	object, _ := node.(tree)
	switch v.Kind() {
	case reflect.Slice:
		items, _ := node.([]any)
		for i := range min(len(items), v.Len()) {
			dropUnset(v.Index(i), items[i])
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			dropUnset(value, object[key.String()])
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			dropUnsetField(field, value, object)
		}
	}
}

func dropUnsetField(field reflect.StructField, value reflect.Value, object tree) {
	tag := strings.Split(field.Tag.Get("json"), ",")
	name := cmp.Or(tag[0], field.Name)
	switch {
	case field.Anonymous && tag[0] == "":
		dropUnset(value, object)
	case !field.IsExported():
	case object[name] == nil || slices.Contains(tag[1:], "omitempty") && value.IsZero():
		delete(object, name)
	default:
		dropUnset(value, object[name])
	}
}

func encodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]())
}

// markRemovals makes after a merge patch for before: it adds a null for each field that only before has.
func markRemovals(before, after tree) {
	for name, was := range before {
		is, stays := after[name]
		if !stays {
			after[name] = nil
		}
		wasObject, _ := was.(tree)
		if isObject, ok := is.(tree); ok {
			markRemovals(wasObject, isObject)
		}
	}
}

// at returns the value at a path, or nil.
func at(node any, path ...string) any {
	for _, name := range path {
		object, _ := node.(tree)
		node = object[name]
	}
	return node
}

// textAt returns the string at a path, or "".
func textAt(node any, path ...string) string {
	text, _ := at(node, path...).(string)
	return text
}

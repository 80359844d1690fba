// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"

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
		for _, field := range jsonFieldsOf(v.Type()) {
			dropUnsetField(field, v.Field(field.index), object)
		}
	}
}

func dropUnsetField(field jsonField, value reflect.Value, object tree) {
	switch {
	case field.inline:
		dropUnset(value, object)
	case object[field.name] == nil || field.omitEmpty && value.IsZero():
		delete(object, field.name)
	default:
		dropUnset(value, object[field.name])
	}
}

// jsonField is a field of a struct as encoding/json sees it.
type jsonField struct {
	index             int
	name              string
	inline, omitEmpty bool
}

// jsonFields has the []jsonField of each struct type. Reading the tags again for each child would cost more than encoding it.
var jsonFields sync.Map

func jsonFieldsOf(t reflect.Type) []jsonField {
	if known, found := jsonFields.Load(t); found {
		return known.([]jsonField)
	}
	var fields []jsonField
	for field := range t.Fields() {
		tag := strings.Split(field.Tag.Get("json"), ",")
		if inline := field.Anonymous && tag[0] == ""; inline || field.IsExported() {
			fields = append(fields, jsonField{field.Index[0], cmp.Or(tag[0], field.Name), inline, slices.Contains(tag[1:], "omitempty")})
		}
	}
	jsonFields.Store(t, fields)
	return fields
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

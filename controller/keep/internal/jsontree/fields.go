// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package jsontree

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A jsonField is a struct field as encoding/json sees it. Its Index is the whole path from the
// outermost struct, through any embedded structs.
type jsonField struct {
	reflect.StructField
	name      string
	omitEmpty bool
}

// jsonFields caches the results of jsonFieldsOf, mapping reflect.Type to []jsonField, because
// reparsing the tags for every object would cost more than encoding it.
var jsonFields sync.Map

// jsonFieldsOf returns the fields of the struct type t, including those of embedded structs. If
// several fields have the same JSON name, the outermost one hides the others.
func jsonFieldsOf(t reflect.Type) []jsonField {
	if cached, found := jsonFields.Load(t); found {
		return cached.([]jsonField)
	}

	// The search is breadth-first, so that an outer field is found before those that it hides.
	var fields []jsonField
	seen := map[reflect.Type]bool{}
	for queue := []reflect.StructField{{Type: t}}; len(queue) > 0; queue = queue[1:] {
		outer := queue[0]
		if seen[outer.Type] {
			continue
		}
		seen[outer.Type] = true

		for field := range outer.Type.Fields() {
			field.Index = slices.Concat(outer.Index, field.Index)
			if field.Type.Kind() == reflect.Pointer {
				field.Type = field.Type.Elem()
			}

			tag := strings.Split(field.Tag.Get("json"), ",")
			name := cmp.Or(tag[0], field.Name)
			switch {
			case field.Anonymous && tag[0] == "" && field.Type.Kind() == reflect.Struct:
				// An embedded struct without a JSON name is inlined.
				queue = append(queue, field)
			case field.IsExported() && !slices.ContainsFunc(fields, func(f jsonField) bool { return f.name == name }):
				fields = append(fields, jsonField{
					StructField: field,
					name:        name,
					omitEmpty:   slices.Contains(tag[1:], "omitempty"),
				})
			}
		}
	}

	jsonFields.Store(t, fields)
	return fields
}

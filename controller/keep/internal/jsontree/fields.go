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

// jsonField is a field of a struct as encoding/json sees it. Its Index leads through embedded structs.
type jsonField struct {
	reflect.StructField
	name      string
	omitEmpty bool
}

// jsonFields has the []jsonField of each struct type. Reading the tags again for each child would cost more than encoding it.
var jsonFields sync.Map

// jsonFieldsOf returns the fields of a struct and of those that it embeds. Of several with one name, the outermost hides the others.
func jsonFieldsOf(t reflect.Type) []jsonField {
	if known, found := jsonFields.Load(t); found {
		return known.([]jsonField)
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
				queue = append(queue, field)
			case field.IsExported() && !slices.ContainsFunc(fields, func(f jsonField) bool { return f.name == name }):
				fields = append(fields, jsonField{StructField: field, name: name, omitEmpty: slices.Contains(tag[1:], "omitempty")})
			}
		}
	}

	jsonFields.Store(t, fields)
	return fields
}

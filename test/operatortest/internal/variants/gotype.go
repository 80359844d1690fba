// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"reflect"
	"strings"
)

// projectOf returns the import path prefix of the project that declares kind, such as
// "example.com/shop/" for a kind in example.com/shop/api/v1. The prefix distinguishes the project's
// own fields from those of imported types such as PodSpec. If the path has no api directory, only
// the kind's own package and those below it count as the project.
func projectOf(kind reflect.Type) string {
	path := kind.PkgPath() + "/"
	if project, _, found := strings.CutLast(path, "/api/"); found {
		return project + "/"
	}
	return path
}

// goField looks up a struct field by its JSON name, and returns its type and the import path of the
// declaring struct. For an inlined field, the declaring struct is the embedded one. If there is no
// such field, goField returns the type any and an empty path.
func goField(structType reflect.Type, jsonName string) (fieldType reflect.Type, declaredIn string) {
	fieldType = reflect.TypeFor[any]()
	structType = withoutPointer(structType)
	if structType.Kind() != reflect.Struct {
		return fieldType, ""
	}

	for _, field := range reflect.VisibleFields(structType) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != jsonName {
			continue
		}

		declarer := structType
		if embeddedAt := field.Index[:len(field.Index)-1]; len(embeddedAt) > 0 {
			declarer = withoutPointer(structType.FieldByIndex(embeddedAt).Type)
		}
		fieldType, declaredIn = field.Type, declarer.PkgPath()
	}
	return fieldType, declaredIn
}

// goItem returns the element type of a slice or map. Other types, such as the any that goField can
// return, are returned unchanged.
func goItem(container reflect.Type) reflect.Type {
	if t := withoutPointer(container); t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		return t.Elem()
	}
	return container
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

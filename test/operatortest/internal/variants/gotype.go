// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"reflect"
	"strings"
)

// projectOf returns the prefix of the import paths in the project that declares kind. For a kind in
// example.com/shop/api/v1, that is "example.com/shop/". Without a directory named api, only the
// kind's own package and those below it count as the project.
func projectOf(kind reflect.Type) string {
	path := kind.PkgPath() + "/"
	if i := strings.LastIndex(path, "/api/"); i >= 0 {
		return path[:i] + "/"
	}
	return path
}

// goField finds the field of a struct by its JSON name. It returns the field's type, and the import
// path of the struct that declares it. That is another struct if the field is inlined from an
// embedded one. Without such a field, the results are the type any and an empty path.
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

// goItem returns the type of the items of a slice or a map. It returns any other type unchanged,
// such as the type any from goField.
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

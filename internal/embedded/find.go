// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package embedded

import "reflect"

// maxDepth limits the search, so that it ends even if wrappers embed each other in a cycle.
const maxDepth = 8

// Find returns wrapper itself if it is a T. Otherwise it returns the first T that wrapper embeds,
// directly or through other wrappers. It does not look into named fields.
func Find[T, W any](wrapper W) (found T, ok bool) { return find[T](reflect.ValueOf(wrapper), maxDepth) }

func find[T any](v reflect.Value, depth int) (found T, ok bool) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	isNilPointer := v.Kind() == reflect.Pointer && v.IsNil()
	if !v.IsValid() || isNilPointer || depth == 0 {
		return found, false
	}

	// An unexported embedded field cannot be returned, but may in turn embed an exported one.
	if v.CanInterface() {
		if found, ok = reflect.TypeAssert[T](v); ok {
			return found, true
		}
	}

	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct {
		return found, false
	}
	for n := 0; n < v.NumField() && !ok; n++ {
		if v.Type().Field(n).Anonymous {
			found, ok = find[T](v.Field(n), depth-1)
		}
	}
	return found, ok
}

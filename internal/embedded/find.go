// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package embedded

import "reflect"

// maxDepth ends the search in wrappers that embed each other.
const maxDepth = 8

// Find returns the wrapper if it is a T, or else the first T that it embeds, directly or through other wrappers.
func Find[T, W any](wrapper W) (found T, ok bool) { return find[T](reflect.ValueOf(wrapper), maxDepth) }

func find[T any](v reflect.Value, depth int) (found T, ok bool) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() || depth == 0 {
		return found, false
	}
	if v.CanInterface() {
		if found, ok = reflect.TypeAssert[T](v); ok {
			return found, true
		}
	}
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return found, false
	}
	for n := 0; n < v.NumField() && !ok; n++ {
		if v.Type().Field(n).Anonymous {
			found, ok = find[T](v.Field(n), depth-1)
		}
	}
	return found, ok
}

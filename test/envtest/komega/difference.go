// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package komega

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// difference is a difference between two objects. If a value is missing on one side, that side is the zero Value.
type difference struct {
	path
	want, got reflect.Value
}

// differ appends the differences between want and got to found.
func differ(found []difference, p path, want, got reflect.Value) []difference {
	here := append(found, difference{p, want, got})
	if !want.IsValid() || !got.IsValid() {
		if want.IsValid() == got.IsValid() {
			return found
		}
		return here
	}
	if want.Type() != got.Type() {
		return here
	}
	if equal, can := byMethod(want, got); can {
		if equal {
			return found
		}
		return here
	}
	switch want.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice, reflect.Func:
		if want.IsNil() || got.IsNil() {
			if want.IsNil() == got.IsNil() {
				return found
			}
			return here
		}
	}
	switch want.Kind() {
	case reflect.Pointer, reflect.Interface:
		return differ(found, p, want.Elem(), got.Elem())
	case reflect.Struct:
		for i := range want.NumField() {
			if !isProtobufState(want.Type(), i) {
				found = differ(found, p.field(want.Type().Field(i)), want.Field(i), got.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range max(want.Len(), got.Len()) {
			found = differ(found, p.key(fmt.Sprint(i)), element(want, i), element(got, i))
		}
	case reflect.Map:
		for _, k := range keys(want, got) {
			found = differ(found, p.key(k.name), want.MapIndex(k.value), got.MapIndex(k.value))
		}
	case reflect.Func: // functions cannot be compared
		return here
	default:
		if !want.Equal(got) {
			return here
		}
	}
	return found
}

// isProtobufState reports whether field i of a struct is internal state of a protobuf message, such
// as the spec of an Istio type. That state changes when the message is used, and has cycles.
func isProtobufState(t reflect.Type, i int) bool {
	if name := t.Field(i).Name; name != "state" && name != "sizeCache" {
		return false
	}
	_, isMessage := reflect.PointerTo(t).MethodByName("ProtoReflect")
	return isMessage
}

// element returns an element of a list, or the zero Value if the list is too short.
func element(list reflect.Value, i int) reflect.Value {
	if i < list.Len() {
		return list.Index(i)
	}
	return reflect.Value{}
}

// mapKey is a key and its text.
type mapKey struct {
	name  string
	value reflect.Value
}

// keys returns the sorted keys of all maps.
func keys(all ...reflect.Value) []mapKey {
	found := map[string]mapKey{}
	for _, m := range all {
		for _, k := range m.MapKeys() {
			name := fmt.Sprint(k)
			found[name] = mapKey{name, k}
		}
	}
	var out []mapKey
	for _, name := range slices.Sorted(maps.Keys(found)) {
		out = append(out, found[name])
	}
	return out
}

// byMethod compares two values with their method Equal, if there is one. It is needed for times and quantities, which have several
// representations.
func byMethod(want, got reflect.Value) (equal, can bool) {
	if !want.CanInterface() {
		return false, false // methods of private fields cannot be called
	}
	method := want.MethodByName("Equal")
	if !method.IsValid() {
		return false, false
	}
	t := method.Type()
	if t.NumIn() != 1 || t.IsVariadic() || t.NumOut() != 1 || t.Out(0).Kind() != reflect.Bool || !got.Type().AssignableTo(t.In(0)) {
		return false, false
	}
	if want.Kind() == reflect.Pointer && (want.IsNil() || got.IsNil()) {
		return want.IsNil() == got.IsNil(), true
	}
	return method.Call([]reflect.Value{got})[0].Bool(), true
}

// deeper reports whether one of the paths leads to an existing part of a difference with a missing side.
func (d difference) deeper(list [][]string) bool {
	return reaches(d.path, d.want, list) || reaches(d.path, d.got, list)
}

// reaches reports whether one of the paths leads to a non-zero part of a value.
func reaches(p path, v reflect.Value, list [][]string) bool {
	switch {
	case !v.IsValid() || v.IsZero():
		return false
	case p.within(list):
		return true
	case !p.above(list):
		return false
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return reaches(p, v.Elem(), list)
	case reflect.Struct:
		for i := range v.NumField() {
			if reaches(p.field(v.Type().Field(i)), v.Field(i), list) {
				return true
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if reaches(p.key(fmt.Sprint(i)), v.Index(i), list) {
				return true
			}
		}
	case reflect.Map:
		for _, k := range keys(v) {
			if reaches(p.key(k.name), v.MapIndex(k.value), list) {
				return true
			}
		}
	}
	return false
}

// String returns the difference in one line.
func (d difference) String() string {
	return fmt.Sprintf("%s: %s, want %s", d.path, shown(d.got), shown(d.want))
}

// shownLength is the maximum length of a value in an error.
const shownLength = 200

func shown(v reflect.Value) string {
	for v.IsValid() && (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) {
		if v.IsNil() {
			return "nothing"
		}
		v = v.Elem()
	}
	if !v.IsValid() {
		return "nothing"
	}
	format := "%+v"
	if v.Kind() == reflect.String {
		format = "%q"
	}
	text := fmt.Sprintf(format, v)
	if len(text) > shownLength {
		text = text[:shownLength] + "…"
	}
	return text
}

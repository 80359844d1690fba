// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/invent"
)

// otherSettings returns the objects in which to retry a field that was lost in a round trip. A
// correct conversion may copy a field only when it applies, such as a port whose feature is
// enabled, so each object is a copy of b.start with different settings, or values of other fields:
//
//   - The first omits the optional fields, since one of them may be an alternative to b.
//   - The second sets every false Boolean to true.
//   - Each of the rest changes one Boolean or enum, such as "enabled" or "type".
func (b blankField) otherSettings() []*unstructured.Unstructured {
	variants := []*unstructured.Unstructured{b.withoutOptionalFields(), b.withOtherBooleansTrue()}
	return append(variants, b.withOneSettingChanged(b.start, b.mayDependOn)...)
}

// rareSettings is like otherSettings, but covers less common conditions for copying a field: that
// another number is nonzero, or that an enum in a neighbouring struct has a certain value. It tries
// each of them both in b.start and with all Booleans true, since the number or enum may matter only
// when a feature is enabled.
func (b blankField) rareSettings() []*unstructured.Unstructured {
	var variants []*unstructured.Unstructured
	for _, object := range []*unstructured.Unstructured{b.start, b.withOtherBooleansTrue()} {
		variants = append(variants, b.withOtherNumbersSet(object))
		variants = append(variants, b.withOneSettingChanged(object, b.isNearbyEnum)...)
	}
	return withoutDuplicates(variants)
}

func withoutDuplicates(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	var distinct []*unstructured.Unstructured
	for _, object := range objects {
		isEqual := func(other *unstructured.Unstructured) bool { return reflect.DeepEqual(object, other) }
		if !slices.ContainsFunc(distinct, isEqual) {
			distinct = append(distinct, object)
		}
	}
	return distinct
}

// withOneSettingChanged returns copies of object that each differ from it in one field. There is a
// copy for every alternative value of every field that isSelected accepts, apart from b itself.
func (b blankField) withOneSettingChanged(object *unstructured.Unstructured, isSelected func(field) bool) []*unstructured.Unstructured {
	var variants []*unstructured.Unstructured
	fields := fieldsByPath(object.Object, b.trip.own)
	for _, path := range slices.Sorted(maps.Keys(fields)) {
		setting := fields[path][0]
		if path == b.path || !isSelected(setting) {
			continue
		}

		for _, value := range setting.valuesForOff() {
			if reflect.DeepEqual(value, setting.value()) {
				continue
			}
			variant := object.DeepCopy()
			setAll(fieldsByPath(variant.Object, b.trip.own)[path], value)
			variants = append(variants, variant)
		}
	}
	return variants
}

// withoutOptionalFields returns a copy of b.start without its optional fields. It keeps b, the
// structs that enclose b, and fields with a default, which the API server would put back.
func (b blankField) withoutOptionalFields() *unstructured.Unstructured {
	object := b.start.DeepCopy()
	for path, fields := range fieldsByPath(object.Object, b.trip.own) {
		isOptional := !fields[0].required && fields[0].schema.Default == nil
		if isOptional && !isWithin(b.path, path) {
			setAll(fields, nil)
		}
	}
	return object
}

// withOtherBooleansTrue returns a copy of b.start in which every false Boolean except b is set to
// true.
func (b blankField) withOtherBooleansTrue() *unstructured.Unstructured {
	object := b.start.DeepCopy()
	for path, fields := range fieldsByPath(object.Object, b.trip.own) {
		for _, f := range fields {
			if f.value() == false && path != b.path {
				f.object[f.name] = true
			}
		}
	}
	return object
}

// withOtherNumbersSet returns a copy of object in which every 0 is replaced by a small number,
// except in b and in enums.
func (b blankField) withOtherNumbersSet(object *unstructured.Unstructured) *unstructured.Unstructured {
	const small = 2 // not 1, which is tried for the field of b

	object = object.DeepCopy()
	for path, fields := range fieldsByPath(object.Object, b.trip.own) {
		for _, f := range fields {
			if f.isNumber() && !f.isEnum() && isZero(f.value()) && path != b.path {
				f.object[f.name] = invent.Number(&f.schema, small)
			}
		}
	}
	return object
}

// mayDependOn reports whether setting is likely to control whether b is converted, because it is a
// Boolean or enum in a struct that encloses b.
func (b blankField) mayDependOn(setting field) bool {
	isSwitch := setting.schema.Type == "boolean" || setting.isEnum()
	return isSwitch && b.isInside(setting.structPath())
}

// isNearbyEnum reports whether setting is an enum of a struct that encloses b, or of a struct
// directly inside such a struct. For example, spec.storage.mode is near spec.size.
func (b blankField) isNearbyEnum(setting field) bool {
	return setting.isEnum() && b.isInside(parentPath(setting.structPath()))
}

func (f field) isEnum() bool { return len(invent.Enum(&f.schema)) > 0 }

// isInside reports whether the struct at path encloses b. The empty path is the whole object.
func (b blankField) isInside(path string) bool {
	return path == "" || isWithin(b.path, path)
}

// structPath returns the path of the enclosing struct, allowing for dots in the field's own name.
func (f field) structPath() string {
	return strings.TrimSuffix(strings.TrimSuffix(f.path, f.name), ".")
}

// parentPath returns path without its last element.
func parentPath(path string) string {
	lastDot := max(strings.LastIndex(path, "."), 0)
	return path[:lastDot]
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/enum"
)

// otherSettings returns variants of b.start in which the field may apply, if it does not in b.start
// itself. No variant occurs twice.
func (b blankField) otherSettings() []*unstructured.Unstructured {
	// An optional field may be an alternative to the field of b. A false or a 0 may disable the
	// feature to which that field belongs.
	enabled := b.withOtherBooleansTrue()
	variants := []*unstructured.Unstructured{
		b.withoutOptionalFields(), enabled, b.withOtherNumbersSet(b.start), b.withOtherNumbersSet(enabled),
	}

	// The field may need a certain value of one Boolean or enum, such as "paused" or "type". An
	// enum may also matter only while the feature is enabled.
	variants = append(variants, b.withOneSettingChanged(b.start, b.mayDependOnBoolean)...)
	variants = append(variants, b.withOneSettingChanged(b.start, b.mayDependOnEnum)...)
	variants = append(variants, b.withOneSettingChanged(enabled, b.mayDependOnEnum)...)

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

// withOneSettingChanged returns a copy of object for each other value of each selected field, apart
// from the field of b.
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

// withoutOptionalFields returns a copy of b.start that has only the field of b, and those fields
// that every object has.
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

// withOtherBooleansTrue returns a copy of b.start with true for each false, apart from that of b.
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

// withOtherNumbersSet returns a copy of object in which each 0 is a small number, apart from that
// of b.
func (b blankField) withOtherNumbersSet(object *unstructured.Unstructured) *unstructured.Unstructured {
	object = object.DeepCopy()
	for path, fields := range fieldsByPath(object.Object, b.trip.own) {
		for _, f := range fields {
			if !f.isNumber() || !isZero(f.value()) || path == b.path {
				continue
			}
			if values := madeUpElements(&f.schema, path, nil); len(values) > 0 {
				f.object[f.name] = values[0]
			}
		}
	}
	return object
}

// mayDependOnBoolean reports whether setting is a Boolean of a struct that encloses b.
func (b blankField) mayDependOnBoolean(setting field) bool {
	return setting.schema.Type == "boolean" && b.isInside(parentPath(setting.path))
}

// mayDependOnEnum reports whether setting is an enum of a struct that encloses b, or of a struct
// directly inside such a struct. For example, spec.size may depend on spec.storage.mode.
func (b blankField) mayDependOnEnum(setting field) bool {
	return len(enum.Values(&setting.schema)) > 0 && b.isInside(parentPath(parentPath(setting.path)))
}

// isInside reports whether the struct at path encloses b. The empty path is the whole object.
func (b blankField) isInside(path string) bool {
	return path == "" || isWithin(b.path, path)
}

// parentPath returns path without its last name.
func parentPath(path string) string {
	lastDot := max(strings.LastIndex(path, "."), 0)
	return path[:lastDot]
}

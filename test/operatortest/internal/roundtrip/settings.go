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
// itself. The first lacks the optional fields, one of which may be an alternative to the field.
// The second has every feature enabled. Each of the others has another value for one Boolean or
// enum, such as "enabled" or "type".
func (b blankField) otherSettings() []*unstructured.Unstructured {
	variants := []*unstructured.Unstructured{b.withoutOptionalFields(), b.withOtherBooleansTrue()}

	fields := fieldsByPath(b.start.Object, b.trip.own)
	for _, path := range slices.Sorted(maps.Keys(fields)) {
		setting := fields[path][0]
		if !b.mayDependOn(setting) {
			continue
		}

		for _, value := range setting.valuesForOff() {
			if reflect.DeepEqual(value, setting.value()) {
				continue
			}
			variant := b.start.DeepCopy()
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

// mayDependOn reports whether setting is another Boolean or enum of a struct that encloses b.
func (b blankField) mayDependOn(setting field) bool {
	isSwitch := setting.schema.Type == "boolean" || len(enum.Values(&setting.schema)) > 0
	prefixOfStruct := strings.TrimSuffix(setting.path, setting.name)
	return isSwitch && setting.path != b.path && strings.HasPrefix(b.path, prefixOfStruct)
}

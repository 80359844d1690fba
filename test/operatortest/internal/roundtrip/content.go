// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"
)

// This file lets the checks treat a field the same way whether it holds one value or a collection.
// It does so in terms of elements. The elements of a list or map are its innermost values, such as
// the strings of a map[string][]string. Any other field has one element, its value.

// A shape is the general type of a field's elements. It determines which test values the field is
// given, and how to tell whether they survived a conversion.
type shape int

const (
	scalarShape      shape = iota
	structShape            // an object with properties
	emptyStructShape       // an object without properties, as in selfSigned: {}
	freeFormShape          // any JSON, as in a runtime.RawExtension
)

func (f field) shape() shape { return shapeOf(&f.schema) }

func shapeOf(schema *apiextensionsv1.JSONSchemaProps) shape {
	switch element := elementSchema(schema); {
	case len(element.Properties) > 0:
		return structShape
	case ptr.Deref(element.XPreserveUnknownFields, false):
		return freeFormShape
	case element.Type == "object":
		return emptyStructShape
	}
	return scalarShape
}

// elementSchema returns the schema of the elements of a field.
func elementSchema(schema *apiextensionsv1.JSONSchemaProps) *apiextensionsv1.JSONSchemaProps {
	if inner := innerSchema(schema); inner != nil {
		return elementSchema(inner)
	}
	return schema
}

// innerSchema returns the schema of a list's items or a map's values, and nil for any other type.
func innerSchema(schema *apiextensionsv1.JSONSchemaProps) *apiextensionsv1.JSONSchemaProps {
	switch {
	case schema.Items != nil:
		return schema.Items.Schema
	case schema.AdditionalProperties != nil:
		return schema.AdditionalProperties.Schema
	}
	return nil
}

// setElements replaces each element of the field, adding one to an empty list or map. Map keys are
// preserved, because the conversion may know only the sample's keys.
func (f field) setElements(element any) {
	f.object[f.name] = withElements(f.value(), &f.schema, element)
}

func withElements(value any, schema *apiextensionsv1.JSONSchemaProps, element any) any {
	inner := innerSchema(schema)
	if inner == nil {
		return element
	}

	if schema.Type == "array" {
		items, _ := value.([]any)
		if len(items) == 0 {
			items = []any{nil}
		}
		for i := range items {
			items[i] = withElements(items[i], inner, element)
		}
		return items
	}

	entries, _ := value.(map[string]any)
	if len(entries) == 0 {
		entries = map[string]any{"key": nil}
	}
	for key := range entries {
		entries[key] = withElements(entries[key], inner, element)
	}
	return entries
}

// hasContent reports whether the field holds a value that Go would not send for an unset field.
func (f field) hasContent() bool { return !isBlank(f.value()) }

// isSet is like hasContent, but also accepts {} for a struct without fields, whose presence is all
// that it can express.
func (f field) isSet() bool {
	return f.hasContent() || (f.shape() == emptyStructShape && f.hasObject())
}

// hasSurvived reports whether the field, which was given a test value, is still set after a round
// trip. For free-form JSON even {} counts, because that is what remains if the conversion parses
// the JSON and ignores the test value's unknown key.
func (f field) hasSurvived() bool {
	return f.isSet() || (f.shape() == freeFormShape && f.hasObject())
}

// hasObject reports whether an element of the field is a JSON object, even an empty one.
func (f field) hasObject() bool { return hasObject(f.value(), &f.schema) }

func hasObject(value any, schema *apiextensionsv1.JSONSchemaProps) bool {
	if inner := innerSchema(schema); inner != nil {
		return slices.ContainsFunc(partsOf(value), func(part any) bool { return hasObject(part, inner) })
	}
	_, isObject := value.(map[string]any)
	return isObject
}

// isBlank reports whether the JSON value is one that Go may send for an unset field, such as false,
// 0 or "0s". A list or object is blank if everything in it is.
func isBlank(value any) bool {
	const zeroQuantity, zeroDuration = "0", "0s"

	switch value.(type) {
	case map[string]any, []any:
		return !slices.ContainsFunc(partsOf(value), func(part any) bool { return !isBlank(part) })
	}
	return value == nil || value == "" || value == zeroQuantity || value == zeroDuration || isZero(value)
}

// partsOf returns the items of a JSON list, or the values of a JSON object.
func partsOf(value any) []any {
	if fields, isObject := value.(map[string]any); isObject {
		return slices.Collect(maps.Values(fields))
	}
	items, _ := value.([]any)
	return items
}

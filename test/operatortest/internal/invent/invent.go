// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package invent derives values for a field from the schema of a CRD. Its callers say which numbers
// and strings they would like, because a conversion needs large ones and an operator harmless ones.
package invent

import (
	"reflect"
	"regexp"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/json"
)

// Scalars returns the values of an enum, both Booleans, or numbers within the schema's bounds. It
// returns nil for any other type.
func Scalars(schema *apiextensionsv1.JSONSchemaProps, numbers ...float64) (values []any) {
	switch allowed := Enum(schema); {
	case len(allowed) > 0:
		return allowed
	case schema.Type == "boolean":
		return []any{true, false}
	case schema.Type == "integer", schema.Type == "number":
		for _, number := range numbers {
			values = append(values, Number(schema, number))
		}
	}
	return slices.Compact(values)
}

// Number clamps number to the schema's minimum and maximum. The result has the type that it would
// have in a decoded object.
func Number(schema *apiextensionsv1.JSONSchemaProps, number float64) any {
	if schema.Minimum != nil {
		number = max(number, *schema.Minimum)
	}
	if schema.Maximum != nil {
		number = min(number, *schema.Maximum)
	}
	if whole := int64(number); float64(whole) == number {
		return whole
	}
	return number
}

// Fits reports whether the schema's pattern and maximum length allow text.
func Fits(schema *apiextensionsv1.JSONSchemaProps, text string) bool {
	matches, _ := regexp.MatchString(schema.Pattern, text) // the API server has checked the pattern
	return matches && (schema.MaxLength == nil || int64(len(text)) <= *schema.MaxLength)
}

// Enum returns the values allowed by all of the schema's enums, or nil if it has none. There can be
// several, because older releases of controller-gen write an allOf if both a field and its type have
// the marker.
func Enum(schema *apiextensionsv1.JSONSchemaProps) (values []any) {
	for _, raw := range schema.Enum {
		values = append(values, Decode(&raw))
	}
	for _, part := range schema.AllOf {
		if ofPart := Enum(&part); values == nil {
			values = ofPart
		} else if ofPart != nil {
			values = slices.DeleteFunc(values, func(value any) bool {
				return !slices.ContainsFunc(ofPart, func(other any) bool { return reflect.DeepEqual(value, other) })
			})
		}
	}
	return values
}

// Decode returns a default or an enum value of a schema, or nil if raw is nil.
func Decode(raw *apiextensionsv1.JSON) (value any) {
	if raw != nil {
		_ = json.Unmarshal(raw.Raw, &value) // Raw was read from JSON, and is empty for null
	}
	return value
}

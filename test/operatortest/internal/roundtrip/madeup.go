// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/wherry-dev/wherry/test/operatortest/internal/invent"
)

// madeUpValues returns test values for a field that is unset or zero, to find out whether the
// conversion copies it. For a list or map, they are values for its items. There are several because
// the conversion may reject or round some, and only one needs to survive. Struct values omit the
// fields whose paths are in except.
func (b blankField) madeUpValues(except []string) []any {
	values := madeUpElements(&b.schema, b.path, except)

	// If the field is free-form JSON here but a struct in the other version, the conversion must be
	// parsing it. Add values with the keys of that struct.
	if b.shape() == freeFormShape && b.counterpart != nil && shapeOf(b.counterpart) == structShape {
		values = append(values, madeUpElements(b.counterpart, b.path, except)...)
	}
	return values
}

// madeUpElements returns test values for the field at path, or for its items if it is a list or
// map.
func madeUpElements(schema *apiextensionsv1.JSONSchemaProps, path string, except []string) []any {
	switch shapeOf(schema) {
	case structShape:
		return madeUpStructs(elementSchema(schema), path, except)
	case emptyStructShape:
		return []any{map[string]any{}}
	case freeFormShape:
		return []any{map[string]any{"key": "value"}}
	}
	return slices.DeleteFunc(madeUpScalars(elementSchema(schema)), isBlank)
}

// madeUpStructs returns fully populated structs. The first struct uses each field's first value,
// the second struct its second value, and so on.
func madeUpStructs(schema *apiextensionsv1.JSONSchemaProps, path string, except []string) []any {
	const count = 4 // enough to reach the largest number
	structs := make([]any, count)
	for i := range structs {
		structs[i] = map[string]any{}
	}

	for name, property := range schema.Properties {
		fieldPath := path + "." + name
		values := madeUpElements(&property, fieldPath, except)
		if len(values) == 0 || slices.Contains(except, fieldPath) {
			continue
		}
		for i, object := range structs {
			f := field{object: object.(map[string]any), name: name, schema: property}
			f.setElements(values[i%len(values)])
		}
	}
	return structs
}

// madeUpScalars returns values of the schema's type. Some are large, so that converting them to a
// coarser unit, such as days or GiB, does not round them to 0.
func madeUpScalars(schema *apiextensionsv1.JSONSchemaProps) []any {
	// Include a large number that fits each of int16, int32 and int64. int32 has a second one, 2e9,
	// because tryAsRequired needs two results to tell a rounded number from a default. It comes late
	// in the list because madeUpStructs uses only the first four values.
	values := invent.Scalars(schema, 1, 1<<14, 1<<30, 1<<50, 2e9, -1)
	switch {
	case values != nil:

	case schema.XIntOrString: // a resource.Quantity or an intstr.IntOrString
		values = []any{int64(1), "1Ti", "50%"}

	case schema.Format == "date-time", schema.Format == "byte":
		values = []any{new(filler).scalar(schema)}

	default: // a string, which may hold a metav1.Duration, a number or a quantity
		const oneYear = "8760h0m0s" // as a metav1.Duration writes it
		values = validFirst(schema, "1s", oneYear, "1", "1Gi")
	}
	return values
}

// validFirst orders texts so that those that fit schema come first, because a conversion may trust
// its pattern and panic on anything else, as resource.MustParse does.
func validFirst(schema *apiextensionsv1.JSONSchemaProps, texts ...string) []any {
	var valid, invalid []any
	for _, text := range texts {
		if invent.Fits(schema, text) {
			valid = append(valid, text)
		} else {
			invalid = append(invalid, text)
		}
	}
	return append(valid, invalid...)
}

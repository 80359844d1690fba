// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A conversion need not preserve a value that no user can write, so an enum inside allOf counts too.
func TestEnumInAllOf(t *testing.T) {
	const text = "properties: {mode: {type: string, allOf: [{enum: [a, b, c]}, {enum: [a, b]}]}}"
	var schema apiextensionsv1.JSONSchemaProps
	harness.Must(t, yaml.Unmarshal([]byte(text), &schema))
	object := map[string]any{}
	mode := field{schema: schema.Properties["mode"], required: true}

	Fill(object, &schema, nil)

	expect.Equal(t, "filled value", object["mode"], any("b"))
	expect.Equal(t, "values that may mean off", mode.valuesForOff(), []any{"a", "b"})
}

// A large number of an enum must not count as changed because of the way that it is formatted.
func TestEnumOfLargeNumbers(t *testing.T) {
	type sizes = plain[[]int32]
	const fields = "a: {type: array, items: {type: integer, enum: [4096, 2097152]}}"

	runCheckCases(t, []checkCase{
		{name: "copied", fields: fields, conversion: convertSpecs(unchanged[sizes], unchanged[sizes])},
		{name: "forgotten", fields: fields, conversion: forget[sizes, sizes](), want: aIsLost},
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// valuesOfHost returns the values that the variants give to spec.host.
func valuesOfHost(t *testing.T, hostSchema, sample string) []string {
	t.Helper()
	all, _, err := derive(t, "host: {type: string, "+hostSchema+"}", sample)
	expect.ErrorIs(t, "error", err, nil)

	var values []string
	for _, v := range all {
		if host, isSet := v.Spec.(map[string]any)["host"].(string); isSet {
			values = append(values, host)
		}
	}
	return values
}

// An amount also gets a text, on which resource.MustParse would panic, unless the CRD may forbid it.
func TestAmountGetsAText(t *testing.T) {
	for name, tc := range map[string]struct {
		schema string
		want   []string
	}{
		"any string":       {want: []string{"2Gi", "invented.invalid"}},
		"short string":     {schema: "maxLength: 10", want: []string{"2Gi", "invented"}},
		"immutable":        {schema: "x-kubernetes-validations: [{rule: self == oldSelf}]", want: []string{"2Gi", "invented.invalid"}},
		"pattern":          {schema: "pattern: Gi$", want: []string{"2Gi"}},
		"pattern in allOf": {schema: "allOf: [{pattern: Gi$}]", want: []string{"2Gi"}},
		"format":           {schema: "format: duration", want: []string{"2Gi"}},
		"rule":             {schema: "x-kubernetes-validations: [{rule: isQuantity(self)}]", want: []string{"2Gi"}},
	} {
		expect.Equal(t, name, valuesOfHost(t, tc.schema, "host: 1Gi"), tc.want)
	}
}

// An enum inside allOf is varied like any other, with the values that all of its parts allow.
func TestEnumInAllOf(t *testing.T) {
	for name, tc := range map[string]struct {
		schema string
		want   []string
	}{
		"equal enums":       {schema: "allOf: [{enum: [a, b]}, {enum: [a, b]}]", want: []string{"a", "b"}},
		"overlapping enums": {schema: "allOf: [{enum: [a, b]}, {enum: [b, c, d]}]", want: []string{"b"}},
		"beside an enum":    {schema: "enum: [a, b], allOf: [{enum: [b]}]", want: []string{"b"}},
		"beside a length":   {schema: "allOf: [{minLength: 1}, {enum: [a]}]", want: []string{"a"}},
	} {
		expect.Equal(t, name, valuesOfHost(t, tc.schema, ""), tc.want)
	}
}

// Each value of such an enum is also tried as the item of a list, and counts as a switch.
func TestListOfEnumInAllOf(t *testing.T) {
	all, _, err := derive(t, "modes: {type: array, items: {type: string, allOf: [{enum: [a, b]}]}}", "")
	expect.ErrorIs(t, "error", err, nil)

	got := map[string]bool{}
	for _, v := range all {
		got[v.Name] = v.MayFlipSwitch
	}
	expect.Equal(t, "MayFlipSwitch", got, map[string]bool{`with spec.modes=["a"]`: true, `with spec.modes=["b"]`: true})
}

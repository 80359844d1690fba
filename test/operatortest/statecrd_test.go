// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A wait for a condition is given up only if the CRD cannot store any.
func TestDropsConditions(t *testing.T) {
	for _, tc := range []struct {
		name, schema string
		want         bool
	}{
		{name: "no status", schema: "properties: {spec: {}}", want: true},
		{name: "only a phase", schema: "properties: {status: {properties: {phase: {}}}}", want: true},
		{name: "conditions", schema: "properties: {status: {properties: {conditions: {}}}}"},
		{name: "capital letter", schema: "properties: {status: {properties: {Conditions: {}}}}"},
		{name: "any field in the root", schema: "x-kubernetes-preserve-unknown-fields: true"},
		{name: "any field in the status", schema: "properties: {status: {x-kubernetes-preserve-unknown-fields: true}}"},
		{name: "status is a map", schema: "properties: {status: {additionalProperties: {type: array}}}"},
	} {
		var schema apiextensionsv1.JSONSchemaProps
		harness.Must(t, yaml.Unmarshal([]byte(tc.schema), &schema))

		expect.Equal(t, tc.name, dropsConditions(&schema), tc.want)
	}
}

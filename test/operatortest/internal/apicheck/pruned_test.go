// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A kindWith is a kind whose spec is a T.
type kindWith[T any] struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              T `json:"spec"`
}

// A trusting type decodes itself, and relies on its schema to require a name.
type trusting struct {
	Name string `json:"name"`
}

func (v *trusting) UnmarshalJSON(text []byte) error {
	var fields map[string]*string
	err := json.Unmarshal(text, &fields)
	v.Name = *fields["name"]
	return err
}

// A field is reported if, and only if, its Go type holds something that its schema lets the server
// drop. TestPrunedFields in test/release checks the same against controller-gen and the server.
func TestPrunedFields(t *testing.T) {
	type (
		anyJSON = apiextensionsv1.JSON
		named   struct {
			Name string `json:"name"`
		}
		inner struct {
			Value anyJSON `json:"value"`
		}
		inlining struct {
			*inner `json:",inline"`
		}
		open struct {
			named   `json:",inline"`
			anyJSON `json:",inline"`
		}
		template struct {
			metav1.ObjectMeta `json:"metadata"`
		}
		ignoring struct {
			Cached string `json:"-"`
		}
	)
	const (
		bare      = "{type: object}"
		preserve  = "x-kubernetes-preserve-unknown-fields: true"
		preserved = "{type: object, " + preserve + "}"
		withName  = "{type: object, properties: {name: {type: string}}}"
	)

	for name, tc := range map[string]struct {
		kind       any
		spec, want string
	}{
		"JSON":            {kindWith[*anyJSON]{}, bare, ".spec (v1.JSON): write // +kubebuilder:pruning:PreserveUnknownFields above the field"},
		"Unstructured":    {kindWith[unstructured.Unstructured]{}, bare, ".spec ("},
		"bytes":           {kindWith[[]byte]{}, bare, ".spec ("},
		"struct":          {kindWith[named]{}, bare, ".spec ("},
		"list":            {kindWith[[]anyJSON]{}, "{type: array, items: " + bare + "}", ".spec[*] ("},
		"map":             {kindWith[map[string]anyJSON]{}, "{type: object, additionalProperties: " + bare + "}", "above the declaration"},
		"marker on a map": {kindWith[map[string]anyJSON]{}, "{type: object, " + preserve + ", additionalProperties: " + bare + "}", ".spec.* ("},
		"inlined struct":  {kindWith[inlining]{}, "{type: object, properties: {value: " + bare + "}}", ".spec.value ("},
		"marker further up": {
			kindWith[inner]{}, "{type: object, " + preserve + ", properties: {value: " + bare + "}}", ".spec.value (",
		},
		"inlined JSON": {kindWith[open]{}, withName, ".spec ("},
		"metadata":     {kindWith[template]{}, "{type: object, properties: {metadata: " + bare + "}}", "generateEmbeddedObjectMeta"},

		"preserved":        {kindWith[runtime.RawExtension]{}, preserved, ""},
		"marker on a list": {kindWith[[][]anyJSON]{}, "{type: array, " + preserve + ", items: {type: array, items: " + bare + "}}", ""},
		"described":        {kindWith[named]{}, withName, ""},
		"own decoder":      {kindWith[trusting]{}, withName, ""},
		"kind of any type": {unstructured.Unstructured{}, withName, ""},
		"empty struct":     {kindWith[*struct{}]{}, bare, ""},
		"set":              {kindWith[map[string]struct{}]{}, "{type: object, additionalProperties: " + bare + "}", ""},
		"no JSON fields":   {kindWith[ignoring]{}, bare, ""},
		"part of metadata": {kindWith[template]{}, "{type: object, properties: {metadata: " + withName + "}}", ""},
		"embedded resource": {
			kindWith[template]{}, "{type: object, x-kubernetes-embedded-resource: true, properties: {metadata: " + bare + "}}", "",
		},
	} {
		var root apiextensionsv1.JSONSchemaProps
		text := "{type: object, properties: {metadata: " + bare + ", spec: " + tc.spec + "}}"
		expect.ErrorIs(t, name+": decode the schema", yaml.UnmarshalStrict([]byte(text), &root), nil)

		findings := PrunedFields(reflect.TypeOf(tc.kind), root)

		expect.Equal(t, name+": has a finding", len(findings) > 0, tc.want != "")
		expect.Contains(t, name, strings.Join(findings, "\n"), tc.want)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
)

const versionYAML = `
name: v1
served: true
schema:
  openAPIV3Schema:
    properties:
      metadata: {type: object}
      spec:
        properties:
          replicas: {type: integer}
          list: {type: array, items: {properties: {type: {}, status: {}}}}
          map: {additionalProperties: {type: string}}
          free: {x-kubernetes-preserve-unknown-fields: true}
          template: {x-kubernetes-embedded-resource: true}
`

func newVersion(t *testing.T) (version apiextensionsv1.CustomResourceDefinitionVersion) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(versionYAML), &version); err != nil {
		t.Fatal(err)
	}
	return version
}

// A printer column gets a warning only if no object can have a value at its path.
func TestPathOfAPrinterColumn(t *testing.T) {
	tests := []struct{ name, path, want string }{
		{name: "field", path: `.spec.replicas`},
		{name: "implicit field", path: `.kind`},
		{name: "label", path: `.metadata.labels.a\.b`},
		{name: "owner", path: `.metadata.ownerReferences[0].name`},
		{name: "embedded resource", path: `.spec.template.metadata.name`},
		{name: "filter", path: `.spec.list[?(@.type=="A")].status`},
		{name: "last item", path: `.spec.list[-1:].status`},
		{name: "key of a map", path: `.spec.map['a']`},
		{name: "free-form JSON", path: `.spec.free.a.b`},
		{name: "recursive descent", path: `.spec..status`},

		{name: "Go name", path: `.spec.Replicas`, want: `the field is named "replicas", not "Replicas"`},
		{name: "typo in metadata", path: `.metadata.creationTimeStamp`, want: `named "creationTimestamp"`},
		{name: "kind outside a resource", path: `.spec.kind`, want: `no field "kind"`},
		{name: "list without an index", path: `.spec.list.status`, want: `no field "status"`},
		{name: "typo after a filter", path: `.spec.list[?(@.type=="A")].state`, want: `no field "state"`},
		{name: "typo in a filter", path: `.spec.list[?(@.typ=="A")].status`, want: `no field "typ"`},
		{name: "malformed", path: `.spec.list[?(@.type=="A"].status`, want: "unterminated filter"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			version := newVersion(t)
			version.AdditionalPrinterColumns = []apiextensionsv1.CustomResourceColumnDefinition{{JSONPath: test.path}}

			got := PathWarnings("Pool", version)

			if test.want == "" {
				expect.Equal(t, "warnings", got, "")
			} else {
				expect.Contains(t, "warning", got, test.want)
			}
		})
	}
}

func TestEachPathOfTheScaleSubresourceIsChecked(t *testing.T) {
	version := newVersion(t)
	version.Subresources = &apiextensionsv1.CustomResourceSubresources{
		Scale: &apiextensionsv1.CustomResourceSubresourceScale{
			SpecReplicasPath:   ".spec.size",
			StatusReplicasPath: ".status.replicas",
			LabelSelectorPath:  new(".spec.selector"),
		},
	}

	got := PathWarnings("Pool", version)

	for _, path := range []string{".spec.size", ".status.replicas", ".spec.selector"} {
		expect.Contains(t, "warnings", got, "warning: Pool v1: correct the path "+path+" of the scale subresource")
	}
}

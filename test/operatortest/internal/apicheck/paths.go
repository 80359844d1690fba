// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/jsonpath"
)

// PathWarnings returns a line for each printer column or scale subresource path that refers to no
// field, a mistake that the API server accepts. The version must come from a valid CRD.
func PathWarnings(kind string, version apiextensionsv1.CustomResourceDefinitionVersion) string {
	if !version.Served || version.Schema == nil {
		return ""
	}

	var lines strings.Builder
	check := func(what, path string) {
		if err := checkPath(*version.Schema.OpenAPIV3Schema, path); err != nil {
			fmt.Fprintf(&lines, "warning: %s %s: correct the path %s of %s: %v\n", kind, version.Name, path, what, err)
		}
	}

	for _, column := range version.AdditionalPrinterColumns {
		check(fmt.Sprintf("the printer column %q", column.Name), column.JSONPath)
	}
	if version.Subresources != nil && version.Subresources.Scale != nil {
		scale := version.Subresources.Scale
		check("the scale subresource", scale.SpecReplicasPath)
		check("the scale subresource", scale.StatusReplicasPath)
		if scale.LabelSelectorPath != nil {
			check("the scale subresource", *scale.LabelSelectorPath)
		}
	}
	return lines.String()
}

// checkPath returns an error if the schema definitely rules out a field at path.
func checkPath(root apiextensionsv1.JSONSchemaProps, path string) error {
	parsed, err := jsonpath.Parse("", "{"+path+"}") // as the API server does
	if err != nil {
		return err
	}
	steps, ok := parsed.Root.Nodes[0].(*jsonpath.ListNode)
	if !ok {
		return nil
	}

	root.XEmbeddedResource = true // the root has the same implicit fields
	return follow(&root, steps)
}

// follow walks through schema along path, and returns an error at a field that cannot exist.
func follow(schema *apiextensionsv1.JSONSchemaProps, path *jsonpath.ListNode) error {
	for _, step := range path.Nodes {
		switch step := step.(type) {
		case *jsonpath.FieldNode:
			fields := fieldsOf(schema)
			field, found := fields[step.Value]
			switch {
			case found:
				schema = &field
			case step.Value == "", schema.AdditionalProperties != nil, schema.XPreserveUnknownFields != nil:
				return nil
			default:
				return noSuchField(step.Value, slices.Sorted(maps.Keys(fields)))
			}

		case *jsonpath.ArrayNode, *jsonpath.FilterNode:
			if schema.Items == nil || schema.XPreserveUnknownFields != nil {
				return nil
			}
			schema = schema.Items.Schema

			if filter, ok := step.(*jsonpath.FilterNode); ok {
				if err := follow(schema, filter.Left); err != nil {
					return err
				}
			}

		default: // such as a wildcard
			return nil
		}
	}
	return nil
}

// fieldsOf returns the fields of an object. A resource always has apiVersion, kind and all of
// metadata, even if its schema does not list them.
func fieldsOf(schema *apiextensionsv1.JSONSchemaProps) map[string]apiextensionsv1.JSONSchemaProps {
	if !schema.XEmbeddedResource {
		return schema.Properties
	}

	metadata := map[string]apiextensionsv1.JSONSchemaProps{}
	for name := range (metav1.ObjectMeta{}).SwaggerDoc() {
		metadata[name] = apiextensionsv1.JSONSchemaProps{XPreserveUnknownFields: new(true)}
	}

	fields := map[string]apiextensionsv1.JSONSchemaProps{"apiVersion": {}, "kind": {}}
	maps.Copy(fields, schema.Properties)
	fields["metadata"] = apiextensionsv1.JSONSchemaProps{Properties: metadata}
	return fields
}

func noSuchField(name string, existing []string) error {
	for _, other := range existing {
		if strings.EqualFold(name, other) {
			return fmt.Errorf("the field is named %q, not %q", other, name)
		}
	}
	return fmt.Errorf("the CRD has no field %q there", name)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"context"
	"fmt"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// checkStoresConditions returns an error if obj's CRD prunes status.conditions, in which case
// waiting for a condition could never succeed. When in doubt, as for a built-in kind, it returns
// nil.
func (o *Operator) checkStoresConditions(ctx context.Context, obj client.Object) error {
	kind, err := o.GroupVersionKindFor(obj)
	if err != nil {
		return nil
	}
	mapping, err := o.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil
	}

	// Read the live CRD rather than the manifests, as the test or the operator may have changed it.
	crd, err := readCRD(ctx, o.Client, mapping.Resource.GroupResource().String())
	if err != nil {
		return nil
	}

	for _, version := range crd.Spec.Versions {
		if version.Name == kind.Version && version.Schema != nil && dropsConditions(version.Schema.OpenAPIV3Schema) {
			return fmt.Errorf("the CRD of %s has no status.conditions, so waiting for a condition cannot help.\n"+
				"If the Go type has that field, run %s. Otherwise check another field with operator.Eventually instead of this wait.\n"+
				`In the test file from Wherry's compat/README.md, set readyCondition to ""`,
				kind.Kind, o.running.Layout().Generate())
		}
	}
	return nil
}

// readCRD reads a CRD, even if the client's scheme lacks the CustomResourceDefinition type.
func readCRD(ctx context.Context, c client.Reader, name string) (*apiextensionsv1.CustomResourceDefinition, error) {
	var stored unstructured.Unstructured
	stored.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
	if err := c.Get(ctx, client.ObjectKey{Name: name}, &stored); err != nil {
		return nil, err
	}

	var crd apiextensionsv1.CustomResourceDefinition
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, &crd)
	return &crd, err
}

// dropsConditions reports whether the API server prunes status.conditions from an object with this
// schema.
func dropsConditions(schema *apiextensionsv1.JSONSchemaProps) bool {
	for _, name := range []string{"status", "conditions"} {
		field, isDeclared := propertyIgnoringCase(schema, name)
		if !isDeclared {
			keepsAnyField := ptr.Deref(schema.XPreserveUnknownFields, false) || schema.AdditionalProperties != nil
			return !keepsAnyField
		}
		schema = field
	}
	return false
}

// propertyIgnoringCase looks up a property case-insensitively, because conditionsOf also accepts
// "Conditions".
func propertyIgnoringCase(schema *apiextensionsv1.JSONSchemaProps, name string) (*apiextensionsv1.JSONSchemaProps, bool) {
	for declared, property := range schema.Properties {
		if strings.EqualFold(declared, name) {
			return &property, true
		}
	}
	return nil, false
}

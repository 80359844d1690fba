// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/yamlstream"
)

// CRDKind is the kind of a CRD.
const CRDKind = "CustomResourceDefinition"

// decode returns the objects of a YAML stream.
func decode(text []byte) ([]*unstructured.Unstructured, error) {
	objects, err := yamlstream.Decode[unstructured.Unstructured](text)
	if err != nil {
		return nil, fmt.Errorf("read the manifests: %w", err)
	}
	return objects, nil
}

// As converts object to a T, dropping the fields that T lacks. It ignores conversion errors,
// because the API server explains an invalid field better when the object is applied.
func As[T any](object *unstructured.Unstructured) (typed T) {
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed)
	return typed
}

// Describe returns the kind and the name of object, for messages.
func Describe(object *unstructured.Unstructured) string {
	return object.GetKind() + " " + object.GetName()
}

// Has reports whether the manifests contain the given object. An object without a namespace matches
// both "" and the namespace in which it is installed.
func (p *Project) Has(kind, namespace, name string) bool {
	return slices.ContainsFunc(p.Objects, func(o *unstructured.Unstructured) bool {
		if o.GetKind() != kind || o.GetName() != name {
			return false
		}
		return o.GetNamespace() == namespace || p.NamespaceOf(o) == namespace
	})
}

// CRDSpec returns the spec of the CRD for kind in the manifests, or the zero value if there is
// none.
func (p *Project) CRDSpec(kind schema.GroupKind) apiextensionsv1.CustomResourceDefinitionSpec {
	for _, object := range p.Objects {
		if object.GetKind() != CRDKind {
			continue
		}
		if spec := As[apiextensionsv1.CustomResourceDefinition](object).Spec; spec.Group == kind.Group && spec.Names.Kind == kind.Kind {
			return spec
		}
	}
	return apiextensionsv1.CustomResourceDefinitionSpec{}
}

// CRDConversion returns the conversion settings of the CRD for kind in the manifests, or the zero
// value if there are none. It is much faster than [Project.CRDSpec], because it decodes no schema.
func (p *Project) CRDConversion(kind schema.GroupKind) apiextensionsv1.CustomResourceConversion {
	type crdWithoutSchemas struct {
		Spec struct {
			Group      string                                        `json:"group"`
			Names      apiextensionsv1.CustomResourceDefinitionNames `json:"names"`
			Conversion apiextensionsv1.CustomResourceConversion      `json:"conversion"`
		} `json:"spec"`
	}

	for _, object := range p.Objects {
		if object.GetKind() != CRDKind {
			continue
		}
		if spec := As[crdWithoutSchemas](object).Spec; spec.Group == kind.Group && spec.Names.Kind == kind.Kind {
			return spec.Conversion
		}
	}
	return apiextensionsv1.CustomResourceConversion{}
}

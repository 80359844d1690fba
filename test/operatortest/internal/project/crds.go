// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/operatortest/internal/apicheck"
)

// PathWarnings returns a line for each path in the project's CRDs that refers to no field.
func (p *Project) PathWarnings() string {
	var lines strings.Builder
	for _, spec := range p.ownCRDs() {
		for _, version := range spec.Versions {
			lines.WriteString(apicheck.PathWarnings(spec.Names.Kind, version))
		}
	}
	return lines.String()
}

// PrunedFields returns a sentence for each field whose content the project's CRDs let the API server
// drop. It skips the versions whose Go type is not in scheme.
func (p *Project) PrunedFields(scheme *runtime.Scheme) (findings []string) {
	for _, spec := range p.ownCRDs() {
		for _, version := range spec.Versions {
			goType := scheme.KnownTypes(schema.GroupVersion{Group: spec.Group, Version: version.Name})[spec.Names.Kind]
			if goType == nil || version.Schema == nil {
				continue
			}
			for _, finding := range apicheck.PrunedFields(goType, *version.Schema.OpenAPIV3Schema) {
				findings = append(findings, fmt.Sprintf("%s %s: %s", spec.Names.Kind, version.Name, finding))
			}
		}
	}
	return findings
}

// ownCRDs returns the specs of the CRDs that are not prerequisites.
func (p *Project) ownCRDs() (specs []apiextensionsv1.CustomResourceDefinitionSpec) {
	for _, object := range p.Objects {
		if object.GetKind() == CRDKind && p.PrerequisiteFile(object) == "" {
			specs = append(specs, As[apiextensionsv1.CustomResourceDefinition](object).Spec)
		}
	}
	return specs
}

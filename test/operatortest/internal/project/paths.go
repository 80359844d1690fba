// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/wherry-dev/wherry/test/operatortest/internal/apicheck"
)

// PathWarnings returns a line for each path in the project's CRDs that refers to no field.
func (p *Project) PathWarnings() string {
	var lines strings.Builder
	for _, object := range p.Objects {
		if object.GetKind() != CRDKind || p.PrerequisiteFile(object) != "" {
			continue
		}

		spec := As[apiextensionsv1.CustomResourceDefinition](object).Spec
		for _, version := range spec.Versions {
			lines.WriteString(apicheck.PathWarnings(spec.Names.Kind, version))
		}
	}
	return lines.String()
}

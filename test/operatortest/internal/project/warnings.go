// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Warnings returns the reasons why a test may pass even though what the project ships is broken.
func (p *Project) Warnings() []string {
	var warnings []string
	if p.sourceWarning != "" {
		warnings = append(warnings, p.sourceWarning)
	}
	if !p.isChart && p.HasGuessedNamespace() {
		warnings = append(warnings, fmt.Sprintf("objects without a namespace are installed in %q, because the operator's "+
			"workload or a role binding names that. If it is no typo, give the objects that namespace in the manifests.", p.ReleaseNamespace))
	}
	return warnings
}

// HasGuessedNamespace reports whether objects without a namespace are installed outside default.
func (p *Project) HasGuessedNamespace() bool {
	return p.ReleaseNamespace != "" && p.ReleaseNamespace != metav1.NamespaceDefault
}

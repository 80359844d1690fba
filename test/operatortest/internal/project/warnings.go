// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"bytes"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Warnings returns each reason why a test of this project may pass, although what it ships fails.
func (p *Project) Warnings() []string {
	var warnings []string
	if p.sourceWarning != "" {
		warnings = append(warnings, p.sourceWarning)
	}
	if p.HasOwnCA && p.HasCalledHooks() && !slices.ContainsFunc(p.Objects, mayProvideCA) {
		warnings = append(warnings, "nothing in the manifests gives the webhooks a CA, so only the test does. "+
			"Unless OLM or another installer provides one, they fail in a real cluster: enable cert-manager in the manifests.")
	}
	return warnings
}

// mayProvideCA reports whether object has a CA for a webhook, asks for one, or lets a Job or the
// operator inject one.
func mayProvideCA(object *unstructured.Unstructured) bool {
	for _, hook := range ServiceHooks(object) {
		if len(bytes.TrimSpace(hook.CABundle)) > 0 { // a line break is a common placeholder
			return true
		}
	}
	for key := range object.GetAnnotations() {
		if key == "service.beta.openshift.io/inject-cabundle" || key == injectCAFromSecret {
			return true
		}
	}

	// A Job alone proves nothing. One that injects a CA needs such a role too.
	return object.GetKind() == "ClusterRole" && slices.ContainsFunc(As[rbacv1.ClusterRole](object).Rules, allowsInjection)
}

// allowsInjection reports whether rule allows a change in the API group of webhooks or of CRDs.
func allowsInjection(rule rbacv1.PolicyRule) bool {
	return sets.New(rule.APIGroups...).HasAny("*", admissionv1.GroupName, apiextensionsv1.GroupName) &&
		sets.New(rule.Verbs...).HasAny("*", "update", "patch")
}

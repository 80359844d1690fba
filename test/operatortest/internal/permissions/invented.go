// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// ExcuseNames tells the Checker that the test makes up names for the specs that it tries, and that
// those names contain marker. Missing then omits the permissions that the operator lacks only
// because of a made-up name.
//
// For example, a role may allow patching only the ConfigMap "standard". If a spec names the
// ConfigMap "invented", the API server forbids the request, but the role is still correct.
func (c *Checker) ExcuseNames(marker string) {
	c.invented.Store(&marker)
}

// isExcusedByName reports whether the operator lacks p only because of a made-up name.
func (c *Checker) isExcusedByName(p missing.Permission) bool {
	marker := c.invented.Load()
	if marker == nil {
		return false // ExcuseNames has not been called
	}

	// No role can anticipate a made-up namespace. The other parts can be made up too, if the operator
	// creates roles from rules that users write in a spec.
	for _, part := range []string{p.Namespace, p.Verb, p.Group, p.Resource, p.URL} {
		if strings.Contains(part, *marker) {
			return true
		}
	}

	// For a made-up object name, omit the permission only if some role allows the same request for
	// other names. Otherwise the operator would lack it for a real name too.
	return strings.Contains(p.Name, *marker) && c.allowsForListedNames(p)
}

// allowsForListedNames reports whether a role in the manifests would allow p for the objects in a
// rule's resourceNames.
func (c *Checker) allowsForListedNames(p missing.Permission) bool {
	return slices.ContainsFunc(c.rulesIn(p.Namespace), func(rule rbacv1.PolicyRule) bool {
		return len(rule.ResourceNames) > 0 && rbac.Allows(rule, p.Group, p.Resource, p.Verb)
	})
}

// rulesIn returns the rules of the manifests' ClusterRoles, and of their Roles in namespace. As in
// a missing.Permission, namespace may be missing.OwnNamespace.
func (c *Checker) rulesIn(namespace string) []rbacv1.PolicyRule {
	if namespace == missing.OwnNamespace {
		namespace = c.project.Pod.Namespace
	}

	var rules []rbacv1.PolicyRule
	for _, object := range c.project.Objects {
		if object.GetKind() == "ClusterRole" || (object.GetKind() == "Role" && c.project.NamespaceOf(object) == namespace) {
			rules = append(rules, rbac.Rules(object)...)
		}
	}
	return rules
}

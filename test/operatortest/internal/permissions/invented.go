// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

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
	for _, rule := range c.rulesIn(p.Namespace) {
		if len(rule.ResourceNames) == 0 {
			continue
		}
		if ruleCovers(rule.APIGroups, p.Group) && ruleCovers(rule.Resources, p.Resource) && ruleCovers(rule.Verbs, p.Verb) {
			return true
		}
	}
	return false
}

// rulesIn returns the rules of the manifests' ClusterRoles, and of their Roles in namespace. As in
// a missing.Permission, namespace may be missing.OwnNamespace.
func (c *Checker) rulesIn(namespace string) []rbacv1.PolicyRule {
	if namespace == missing.OwnNamespace {
		namespace = c.project.Pod.Namespace
	}

	var rules []rbacv1.PolicyRule
	for _, object := range c.project.Objects {
		if kind := object.GetKind(); kind != "Role" && kind != "ClusterRole" {
			continue
		}

		// A ClusterRole has all fields of a Role, so one type serves for both.
		var role rbacv1.Role
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &role); err != nil {
			continue // a kind with the same name in another API group
		}
		if object.GetKind() == "ClusterRole" || c.project.NamespaceOf(object) == namespace {
			rules = append(rules, role.Rules...)
		}
	}
	return rules
}

// ruleCovers reports whether a list in an RBAC rule contains item or the wildcard.
func ruleCovers(list []string, item string) bool {
	return slices.Contains(list, item) || slices.Contains(list, "*")
}

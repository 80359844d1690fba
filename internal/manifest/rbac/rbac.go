// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rbac

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Rules returns the rules of a Role or ClusterRole. It leaves invalid ones for the API server to
// report.
func Rules(role *unstructured.Unstructured) []rbacv1.PolicyRule {
	var typed rbacv1.Role // a ClusterRole has the same field
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(role.Object, &typed)
	return typed.Rules
}

// Allows reports whether rule allows one of verbs on resource, such as "pods" or "pods/status". It
// ignores the rule's resourceNames; see [AllowsName].
func Allows(rule rbacv1.PolicyRule, group, resource string, verbs ...string) bool {
	_, subresource, _ := strings.Cut(resource, "/")
	return covers(rule.Verbs, verbs...) && covers(rule.APIGroups, group) && covers(rule.Resources, resource, "*/"+subresource)
}

// AllowsName reports whether rule applies to the named object. The empty name stands for all objects.
func AllowsName(rule rbacv1.PolicyRule, name string) bool {
	return len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, name)
}

// covers reports whether a list in a rule contains one of items, or the wildcard.
func covers(list []string, items ...string) bool {
	return slices.ContainsFunc(list, func(entry string) bool { return entry == "*" || slices.Contains(items, entry) })
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// removeReviews takes the cluster-scoped reviews, which protect the metrics, out of a rule. It
// reports whether the rule is still needed. A Role cannot permit these reviews, and they would keep
// a namespace's admin from creating it, because RBAC lets users grant only the rights they have.
//
// Rules for other cluster-scoped resources stay. Some have an effect in a Role, such as those for
// namespaces. For the others, the server's error shows that the operator would lack a right.
func removeReviews(rule fields) (needed bool) {
	isOtherGroup := func(group string) bool { return group != "authentication.k8s.io" && group != "authorization.k8s.io" }
	resources := texts(rule, "resources")
	if len(resources) == 0 || slices.ContainsFunc(texts(rule, "apiGroups"), isOtherGroup) {
		return true
	}

	resources = slices.DeleteFunc(resources, func(name string) bool { return name == "tokenreviews" || name == "subjectaccessreviews" })
	_ = unstructured.SetNestedStringSlice(rule, resources, "resources") // it cannot fail for a single key
	return len(resources) > 0
}

// grantsRights reports whether a role of the installer may write Roles or RoleBindings. The
// operator then needs every rule that it passes on, even one that permits nothing.
func (in *installer) grantsRights() bool {
	for _, role := range slices.Concat(in.ofKind("ClusterRole"), in.ofKind("Role")) {
		for _, rule := range find(role.Object, "rules") {
			if covers(rule, "apiGroups", "rbac.authorization.k8s.io") && covers(rule, "resources", "roles", "rolebindings") &&
				covers(rule, "verbs", "create", "update", "patch") {
				return true
			}
		}
	}
	return false
}

// covers reports whether a list in a rule has one of the names, or the wildcard.
func covers(rule fields, key string, names ...string) bool {
	return slices.ContainsFunc(texts(rule, key), func(name string) bool { return name == "*" || slices.Contains(names, name) })
}

// texts returns a copy of a list of strings, or nil.
func texts(f fields, key string) []string {
	list, _, _ := unstructured.NestedStringSlice(f, key)
	return list
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
)

// removeReviews removes tokenreviews and subjectaccessreviews from an RBAC rule that is moving from
// a ClusterRole into a Role. It reports whether the rule is still needed.
//
// The operator uses these reviews to protect its metrics endpoint. They are cluster-scoped, so a
// Role cannot permit them. Listing them would only prevent a namespace admin from creating the
// Role, because RBAC lets users grant only the permissions that they hold.
//
// Rules for other cluster-scoped resources are kept. Some of them, such as namespaces, do have an
// effect in a Role. For the rest, the error from creating the Role usefully tells the admin that
// the operator would lack a permission.
func removeReviews(rule fields) (needed bool) {
	isOtherGroup := func(group string) bool {
		return group != "authentication.k8s.io" && group != "authorization.k8s.io"
	}
	resources := texts(rule, "resources")
	if len(resources) == 0 || slices.ContainsFunc(texts(rule, "apiGroups"), isOtherGroup) {
		return true
	}

	resources = slices.DeleteFunc(resources, func(name string) bool {
		return name == "tokenreviews" || name == "subjectaccessreviews"
	})
	_ = unstructured.SetNestedStringSlice(rule, resources, "resources") // cannot fail at depth 1
	return len(resources) > 0
}

// grantsRights reports whether any role in the installer permits writing Roles or RoleBindings. If
// so, removeReviews must not be applied, because RBAC requires the operator to hold every
// permission that it grants, even one that has no effect in a Role.
func (in *installer) grantsRights() bool {
	for _, role := range slices.Concat(in.ofKind("ClusterRole"), in.ofKind("Role")) {
		for _, rule := range rbac.Rules(role) {
			mayWrite := func(resource string) bool {
				return rbac.Allows(rule, rbacv1.GroupName, resource, "create", "update", "patch")
			}
			if mayWrite("roles") || mayWrite("rolebindings") {
				return true
			}
		}
	}
	return false
}

// texts returns a copy of f[key], or nil if that is not a list of strings.
func texts(f fields, key string) []string {
	list, _, _ := unstructured.NestedStringSlice(f, key)
	return list
}

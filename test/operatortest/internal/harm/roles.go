// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// AddUnprunable adds each resource that the earlier release could create and delete, but that the
// new one can no longer list or delete. Unlike AddAbandoned, it needs no object that has such a
// child. It skips the resources in gone, whose CRDs the new release lacks.
func (s Set) AddUnprunable(before, after project.Rules, gone []schema.GroupResource) {
	for namespace, rules := range before {
		oldRules, newRules := slices.Concat(before[""], rules), slices.Concat(after[""], after[namespace])
		for _, resource := range namedResources(rules) {
			couldOwn := allows(oldRules, "create", resource) && allows(oldRules, "delete", resource)
			hasLost := func(verb string) bool { return allows(oldRules, verb, resource) && !allows(newRules, verb, resource) }
			if !couldOwn || slices.Contains(gone, resource) || !slices.ContainsFunc([]string{"list", "delete"}, hasLost) {
				continue
			}

			s[resource.String()+": "+string(notPrunable)] = "The operator may no longer list or delete " + resource.String() +
				", so any that the earlier release has created are left behind. " +
				"If they were children, keep their kind in Kinds, and its RBAC marker, until they are gone"
		}
	}
}

// namedResources returns the resources in rules, without wildcards and subresources.
func namedResources(rules []rbacv1.PolicyRule) (resources []schema.GroupResource) {
	for _, rule := range rules {
		for _, group := range rule.APIGroups {
			for _, resource := range rule.Resources {
				if !strings.ContainsAny(group+resource, "*/") {
					resources = append(resources, schema.GroupResource{Group: group, Resource: resource})
				}
			}
		}
	}
	return resources
}

// allows reports whether rules grant verb for all objects of resource.
func allows(rules []rbacv1.PolicyRule, verb string, resource schema.GroupResource) bool {
	return slices.ContainsFunc(rules, func(rule rbacv1.PolicyRule) bool {
		return rbac.Allows(rule, resource.Group, resource.Resource, verb) && rbac.AllowsName(rule, "")
	})
}

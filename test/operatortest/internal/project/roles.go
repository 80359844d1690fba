// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
)

// Rules holds the RBAC rules of one account, keyed by the namespace in which they apply. The empty
// key stands for the whole cluster.
type Rules map[string][]rbacv1.PolicyRule

// OperatorRules returns the rules of the roles that the manifests bind to the operator's account.
func (p *Project) OperatorRules() Rules { return p.rulesOf(p.Pod.Namespace, p.Pod.Account) }

// rulesOf returns the rules of the roles that the manifests bind to a ServiceAccount.
func (p *Project) rulesOf(namespace, account string) Rules {
	rules := Rules{}
	for _, object := range p.Objects {
		var scope string
		switch object.GetKind() {
		case "ClusterRoleBinding":
		case "RoleBinding":
			scope = p.NamespaceOf(object)
		default:
			continue
		}

		binding := As[rbacv1.RoleBinding](object) // both kinds have the same fields
		isAccount := func(s rbacv1.Subject) bool {
			return s.Kind == rbacv1.ServiceAccountKind && s.Name == account && cmp.Or(s.Namespace, scope) == namespace
		}
		if slices.ContainsFunc(binding.Subjects, isAccount) {
			rules[scope] = append(rules[scope], p.rulesOfRole(binding.RoleRef, scope)...)
		}
	}
	return rules
}

// rulesOfRole returns the rules of the role that a binding in namespace refers to.
func (p *Project) rulesOfRole(role rbacv1.RoleRef, namespace string) []rbacv1.PolicyRule {
	kind := cmp.Or(role.Kind, "ClusterRole")
	if kind == "ClusterRole" && role.Name == "cluster-admin" { // every cluster has it, so the manifests do not
		all := []string{"*"}
		return []rbacv1.PolicyRule{{APIGroups: all, Resources: all, Verbs: all}}
	}

	for _, object := range p.Objects {
		isNamed := object.GetKind() == kind && object.GetName() == role.Name
		if isNamed && (kind == "ClusterRole" || p.NamespaceOf(object) == namespace) {
			return As[rbacv1.Role](object).Rules
		}
	}
	return nil
}

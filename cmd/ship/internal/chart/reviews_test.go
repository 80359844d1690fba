// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"cmp"
	"testing"
)

// With watchNamespaces, the operator's ClusterRole becomes a Role. TokenReviews and
// SubjectAccessReviews are cluster-scoped, so rules for them are dropped: they would have no
// effect, except to stop a namespace admin from creating the Role.
func TestRolesLeaveOutTheReviews(t *testing.T) {
	const (
		backups = "{apiGroups: [acme.io], resources: [backups], verbs: [get, list, watch]}"
		reviews = "{apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}, " +
			"{apiGroups: [authorization.k8s.io], resources: [subjectaccessreviews], verbs: [create]}"
		namespaces = "{apiGroups: [''], resources: [namespaces], verbs: [get]}"
		readsRoles = "{apiGroups: [rbac.authorization.k8s.io], resources: [roles], verbs: [get]}"

		// The rules of the ClusterRole in operator.yaml, which each case replaces.
		originalRules = "rules:\n- " + backups + "\n- {nonResourceURLs: [/metrics], verbs: [get]}"
	)
	tests := map[string]struct {
		rules      string
		wantInRole string // If empty, the Role must have the same rules.
	}{
		"the rules of a new project":   {rules: reviews + ", " + backups, wantInRole: backups},
		"a right to the namespace":     {rules: reviews + ", " + namespaces, wantInRole: namespaces},
		"an operator that reads Roles": {rules: reviews + ", " + readsRoles, wantInRole: readsRoles},
		"a namespaced review in the same rule": {
			rules: "{apiGroups: [authorization.k8s.io], " +
				"resources: [localsubjectaccessreviews, subjectaccessreviews], verbs: [create]}",
			wantInRole: "{apiGroups: [authorization.k8s.io], " +
				"resources: [localsubjectaccessreviews], verbs: [create]}",
		},
		"the same name in another group": {
			rules: "{apiGroups: [acme.io], resources: [tokenreviews], verbs: [create]}",
		},
		"all resources of the group": {
			rules: "{apiGroups: [authorization.k8s.io], resources: ['*'], verbs: [create]}",
		},
		// An operator must hold every permission that it grants, so these two keep the reviews.
		"an operator that binds roles": {
			rules: reviews + ", {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], verbs: [patch]}",
		},
		"an operator that may create anything": {
			rules: reviews + ", {apiGroups: ['*'], resources: ['*'], verbs: [create]}",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			allRules := "rules: [" + tc.rules + "]"
			wantRoleRules := "rules: [" + cmp.Or(tc.wantInRole, tc.rules) + "]"
			chart := newChart(t, operatorYAML(t, edit{from: originalRules, to: allRules}))

			namespaced := chart.render(t, "watchNamespaces: [a]")
			clusterWide := chart.render(t, noValues)

			namespaced.wantFields(t, "Role a/backup-manager-role", topLevel, wantRoleRules)
			clusterWide.wantFields(t, "ClusterRole backup-manager-role", topLevel, allRules)
		})
	}
}

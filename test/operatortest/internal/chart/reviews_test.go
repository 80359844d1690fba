// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"cmp"
	"testing"
)

func TestRolesLeaveOutTheReviews(t *testing.T) {
	const (
		own     = "{apiGroups: [acme.io], resources: [backups], verbs: [get, list, watch]}"
		reviews = "{apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}, " +
			"{apiGroups: [authorization.k8s.io], resources: [subjectaccessreviews], verbs: [create]}"
		namespaces = "{apiGroups: [''], resources: [namespaces], verbs: [get]}"
		readsRoles = "{apiGroups: [rbac.authorization.k8s.io], resources: [roles], verbs: [get]}"
	)
	for _, c := range []struct{ name, rules, want string }{ // without want, the rules stay
		{"the rules of a new project", reviews + ", " + own, own},
		{"a right to the namespace", reviews + ", " + namespaces, namespaces},
		{"an operator that reads Roles", reviews + ", " + readsRoles, readsRoles},
		{
			"a namespaced review in the same rule",
			"{apiGroups: [authorization.k8s.io], resources: [localsubjectaccessreviews, subjectaccessreviews], verbs: [create]}",
			"{apiGroups: [authorization.k8s.io], resources: [localsubjectaccessreviews], verbs: [create]}",
		},
		{"the same name in another group", "{apiGroups: [acme.io], resources: [tokenreviews], verbs: [create]}", ""},
		{"all resources of the group", "{apiGroups: [authorization.k8s.io], resources: ['*'], verbs: [create]}", ""},
		{"an operator that binds roles", reviews + ", {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], verbs: [patch]}", ""},
		{"an operator that may create anything", reviews + ", {apiGroups: ['*'], resources: ['*'], verbs: [create]}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newProject(t, manifests(t, "operator", "rules:\n- "+own+"\n- {nonResourceURLs: [/metrics], verbs: [get]}", "rules: ["+c.rules+"]"))

			p.render(t, "watchNamespaces: [a]").want(t, "Role a/backup-manager-role", "", "rules: ["+cmp.Or(c.want, c.rules)+"]")
			p.render(t, "").want(t, "ClusterRole backup-manager-role", "", "rules: ["+c.rules+"]")
		})
	}
}

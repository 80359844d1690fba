// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// ExcuseNames says that the test makes up names that contain text. No role needs to list those.
func (r *Rehearsal) ExcuseNames(text string) { r.invented.Store(&text) }

// isExcusedByName reports whether p is missing only because of a name that the test has made up.
func (r *Rehearsal) isExcusedByName(p missing.Permission) bool {
	invented := r.invented.Load()
	if invented == nil {
		return false
	}
	if strings.Contains(p.Verb+p.Group+p.Resource+p.Namespace+p.URL, *invented) {
		return true
	}

	// Without a rule for some other name, the operator also lacks the verb for real ones.
	return strings.Contains(p.Name, *invented) && r.manifests.allowsForSomeNames(p)
}

func (m *manifests) allowsForSomeNames(p missing.Permission) bool {
	has := func(list []string, item string) bool {
		return slices.Contains(list, item) || slices.Contains(list, "*")
	}

	for _, object := range m.objects {
		var role rbacv1.Role
		if !strings.HasSuffix(object.GetKind(), "Role") || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &role) != nil {
			continue
		}

		applies := role.Namespace == "" || role.Namespace == p.Namespace || role.Namespace == m.namespace && p.Namespace == missing.OwnNamespace
		for _, rule := range role.Rules {
			matches := has(rule.APIGroups, p.Group) && has(rule.Resources, p.Resource) && has(rule.Verbs, p.Verb)
			if applies && matches && len(rule.ResourceNames) > 0 {
				return true
			}
		}
	}
	return false
}

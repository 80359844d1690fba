// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rbac

import (
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A wildcard stands for a whole group, resource or verb, or for the resource of a subresource.
func TestAllows(t *testing.T) {
	for _, tc := range []struct {
		group, resource, verb string // of the rule
		requested             string // in the group apps, with update or patch
		want                  bool
	}{
		{"apps", "deployments", "patch", "deployments", true},
		{"*", "*", "*", "deployments/scale", true},
		{"apps", "*/scale", "update", "deployments/scale", true},
		{"apps", "*/scale", "update", "deployments", false},
		{"apps", "deployments", "update", "deployments/scale", false},
		{"apps", "deployments/*", "update", "deployments/scale", false},
		{"", "deployments", "update", "deployments", false},
		{"apps", "deployments", "get", "deployments", false},
	} {
		rule := rbacv1.PolicyRule{APIGroups: []string{tc.group}, Resources: []string{tc.resource}, Verbs: []string{tc.verb}}

		got := Allows(rule, "apps", tc.requested, "update", "patch")

		expect.Equal(t, rule.String()+" allows "+tc.requested, got, tc.want)
	}
}

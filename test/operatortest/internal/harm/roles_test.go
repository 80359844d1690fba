// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A resource that the operator could create and delete must keep list and delete.
func TestUnprunable(t *testing.T) {
	grant := func(resource, verbs string, names ...string) []rbacv1.PolicyRule {
		return []rbacv1.PolicyRule{{
			APIGroups: []string{"batch"}, Resources: []string{resource}, Verbs: strings.Fields(verbs), ResourceNames: names,
		}}
	}
	const harm = "jobs.batch: not prunable"
	owned := grant("jobs", "list create delete")

	tests := map[string]struct {
		before, after project.Rules
		gone          []schema.GroupResource
		want          string
	}{
		"marker is removed":     {before: project.Rules{"": owned}, want: harm},
		"list is lost":          {before: project.Rules{"": grant("jobs", "*")}, after: project.Rules{"": grant("jobs", "delete")}, want: harm},
		"delete is lost":        {before: project.Rules{"a": owned}, after: project.Rules{"a": grant("jobs", "list")}, want: harm},
		"only some names stay":  {before: project.Rules{"": owned}, after: project.Rules{"": grant("jobs", "*", "a")}, want: harm},
		"only a Role stays":     {before: project.Rules{"": owned, "a": owned}, after: project.Rules{"a": owned}, want: harm},
		"only create is lost":   {before: project.Rules{"": owned}, after: project.Rules{"": grant("jobs", "list delete")}},
		"Role becomes wider":    {before: project.Rules{"a": owned}, after: project.Rules{"": grant("*", "*")}},
		"was never created":     {before: project.Rules{"": grant("jobs", "list delete")}},
		"was never deleted":     {before: project.Rules{"": grant("jobs", "list create")}},
		"was never listed":      {before: project.Rules{"": grant("jobs", "create delete")}, after: project.Rules{"": grant("jobs", "delete")}},
		"wildcard is narrowed":  {before: project.Rules{"": grant("*", "*")}, after: project.Rules{"": owned}},
		"subresource is lost":   {before: project.Rules{"": grant("jobs/status", "*")}},
		"CRD is dropped anyway": {before: project.Rules{"": owned}, gone: []schema.GroupResource{{Group: "batch", Resource: "jobs"}}},
	}
	for name, tc := range tests {
		harms := Set{}

		harms.AddUnprunable(tc.before, tc.after, tc.gone)

		expect.Equal(t, name, strings.Join(slices.Sorted(maps.Keys(harms)), "\n"), tc.want)
	}
}

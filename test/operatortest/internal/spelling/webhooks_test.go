// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package spelling

import (
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

var (
	pods      = Resource{Group: "", Version: "v1", Plural: "pods", Kind: "Pod"}
	jobs      = Resource{Group: "batch", Version: "v1", Plural: "jobs", Kind: "Job"}
	envJobs   = Resource{Group: "env.example.com", Version: "v1", Plural: "jobs", Kind: "Job"}
	policies  = Resource{Group: "env.example.com", Version: "v1", Plural: "policies", Kind: "Policy"}
	tcpRoutes = Resource{Group: "gateway.example.org", Version: "v1", Plural: "tcproutes", Kind: "TCPRoute"}
)

// warningForRule checks a webhook against the resources above. Its rule is given as
// GROUPS/VERSIONS/RESOURCES. As in a marker, semicolons separate several values.
func warningForRule(text string) string {
	parts := strings.SplitN(text, "/", 3)
	rules := []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{
		APIGroups:   strings.Split(parts[0], ";"),
		APIVersions: strings.Split(parts[1], ";"),
		Resources:   strings.Split(parts[2], ";"),
	}}}
	return WebhookWarning("check.example.com", rules, []Resource{pods, jobs, envJobs, policies, tcpRoutes})
}

func TestRuleThatNearlyMatchesGetsASuggestion(t *testing.T) {
	tests := []struct {
		name string
		rule string
		want Resource
	}{
		{name: "group without its domain", rule: "env/v1/policies", want: policies},
		{name: "group with half its domain", rule: "env.example/v1/policies", want: policies},
		{name: "typo in the group", rule: "env.exmaple.com/v1/policies", want: policies},
		{name: "typo in a short label", rule: "env.example.con/v1/policies", want: policies},
		{name: "namesake of a built-in kind", rule: "env/v1/jobs", want: envJobs},
		{name: "wrong built-in group", rule: "apps/v1/pods", want: pods},
		{name: "wrong version", rule: "env.example.com/v2/policies", want: policies},
		{name: "singular", rule: "env.example.com/v1/policy", want: policies},
		{name: "wrong plural", rule: "env.example.com/v1/policys", want: policies},
		{name: "capital letter", rule: "batch/v1/Jobs", want: jobs},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := warningForRule(test.rule)

			expect.Contains(t, "warning", got, "check.example.com matches no served resource")
			expect.Contains(t, "warning", got, "did you mean "+test.want.String()+"?")
		})
	}
}

func TestRuleThatMayBeRightGetsNoWarning(t *testing.T) {
	tests := []struct{ name, rule string }{
		{name: "served resource", rule: "env.example.com/v1/policies"},
		{name: "core group", rule: "/v1/pods"},
		{name: "one of two versions is served", rule: "batch/v1beta1;v1/jobs"},
		{name: "any group", rule: "*/v1/pods"},
		{name: "any version", rule: "batch/*/jobs"},
		{name: "any resource", rule: "batch/v1/*"},
		{name: "subresource", rule: "/v1/pods/eviction"},
		{name: "another project's CRD", rule: "db.example.org/v1/backups"},
		{name: "another project's namesake", rule: "batch.example.org/v1/jobs"},
		{name: "namesake in a group with a similar short name", rule: "eng.example.com/v1/jobs"},
		{name: "uninstalled CRD of a served group", rule: "gateway.example.org/v1/udproutes"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			expect.Equal(t, "warning", warningForRule(test.rule), "")
		})
	}
}

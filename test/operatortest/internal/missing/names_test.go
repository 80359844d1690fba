// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Without its name, a permission such as impersonate would apply to everyone. Its marker keeps the
// name, in a form that controller-gen can read.
func TestMarkerKeepsTheNameThatRestrictsIt(t *testing.T) {
	for name, tc := range map[string]struct {
		forbidden Permission
		want      string
	}{
		"impersonate": {
			forbidden: Permission{Verb: "impersonate", Resource: "users", Name: "alice"},
			want:      `groups="",resources=users,resourceNames=alice,verbs=impersonate`,
		},
		"constrained impersonation": {
			forbidden: Permission{Verb: "impersonate:user-info", Group: "g", Resource: "users", Name: "alice"},
			want:      `groups=g,resources=users,resourceNames=alice,verbs="impersonate:user-info"`,
		},
		"use on OpenShift": {
			forbidden: Permission{Verb: "use", Group: "g", Resource: "securitycontextconstraints", Namespace: "a", Name: "nonroot-v2"},
			want:      "groups=g,resources=securitycontextconstraints,resourceNames=nonroot-v2,verbs=use",
		},
		"escalate": {
			forbidden: Permission{Verb: "escalate", Group: "g", Resource: "clusterroles", Name: "a"},
			want:      "groups=g,resources=clusterroles,resourceNames=a,verbs=escalate",
		},
		"approve": {
			forbidden: Permission{Verb: "approve", Group: "g", Resource: "signers", Name: "a.io/a"},
			want:      "groups=g,resources=signers,resourceNames=a.io/a,verbs=approve",
		},
		"sign for a whole domain": {
			forbidden: Permission{Verb: "sign", Group: "g", Resource: "signers", Name: "a.io/*"},
			want:      `groups=g,resources=signers,resourceNames="a.io/*",verbs=sign`,
		},
		"attest": {
			forbidden: Permission{Verb: "attest", Group: "g", Resource: "signers", Name: "a.io/a"},
			want:      "groups=g,resources=signers,resourceNames=a.io/a,verbs=attest",
		},
		"a verb of another project": {
			forbidden: Permission{Verb: "assume", Group: "g", Resource: "identities", Name: "1000"},
			want:      `groups=g,resources=identities,resourceNames="1000",verbs=assume`,
		},
		"all verbs": {
			forbidden: Permission{Verb: "*", Resource: "users", Name: "o'neil"},
			want:      `groups="",resources=users,resourceNames="o'neil",verbs=*`,
		},
	} {
		advice := sampleProject.Permissions([]Permission{tc.forbidden}, Install{HasClusterRole: true})

		expect.Equal(t, name, linesToPaste(advice), tc.want)
		expect.Contains(t, name, advice.String(), "add them to resourceNames")

		// Once pasted, the marker is recognized.
		expect.Equal(t, name+": the marker grants the request", anyCovers(parseMarker(tc.want), tc.forbidden), true)
	}
}

// A child Role may grant all verbs on an object that is named after its owner. With the sample's
// name in the marker, the tests would pass, and every other owner would fail.
func TestWildcardOnAnOrdinaryResourceLosesTheName(t *testing.T) {
	forbidden := Permission{Verb: "*", Resource: "configmaps", Namespace: "a", Name: "website-sample"}

	advice := sampleProject.Permissions([]Permission{forbidden}, Install{HasClusterRole: true})

	expect.Equal(t, "marker", linesToPaste(advice), `groups="",resources=configmaps,verbs=*`)
}

// Advice in words keeps the name too.
func TestDescriptionKeepsTheNameThatRestrictsIt(t *testing.T) {
	forbidden := []Permission{
		{Verb: "impersonate", Resource: "serviceaccounts", Namespace: OwnNamespace, Name: "deployer"},
		{Verb: "get", Resource: "serviceaccounts", Namespace: OwnNamespace, Name: "deployer"},
	}

	advice := sampleProject.Permissions(forbidden, Install{HasClusterRole: true, Layout: Layout{IsMigrated: true, Main: "main.go"}})

	expect.Equal(t, "advice", strings.Split(linesToPaste(advice), "\n"), []string{
		"serviceaccounts in the operator's namespace: get",
		`serviceaccounts with resourceNames ["deployer"] in the operator's namespace: impersonate`,
	})
}

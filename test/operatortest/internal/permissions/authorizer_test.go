// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// Admission can also answer with 403. That is no RBAC error, even if the message quotes a rule.
func TestRefusalOfAdmissionIsNoMissingPermission(t *testing.T) {
	checker := NewChecker(&project.Project{})
	var event audit.Event
	event.ResponseStatus.Code = http.StatusForbidden
	event.ResponseStatus.Message = `denied: {APIGroups:[""], Resources:["pods"], Verbs:["get"]}`

	checker.Note(event, nil)

	if noted := checker.Missing(); len(noted) > 0 {
		t.Errorf("got the missing permissions %v, want none", noted)
	}
	expect.Equal(t, "the operator may now grant any permission", checker.authorizer.mayGrant, false)
}

// A review that only asks what the operator may do is not recorded. It is denied, unless the
// operator has already failed to grant permissions, and needs the answer to get further.
func TestAnswersToQuestions(t *testing.T) {
	type attributes = authorizationv1.ResourceAttributes
	bind := func(resource, name string) *attributes {
		return &attributes{Verb: "bind", Version: "*", Resource: resource, Name: name}
	}
	escalate := &attributes{Verb: "escalate", Version: "*", Resource: "roles"}

	tests := []struct {
		name        string
		attrs       *attributes
		mayGrant    bool
		wantAllowed bool
	}{
		{name: "no attributes", mayGrant: true},
		{name: "list", attrs: &attributes{Verb: "list", Version: "*", Resource: "nodes"}, mayGrant: true},
		{name: "newer verb for impersonation", attrs: &attributes{Verb: "impersonate:user-info", Version: "v1"}, mayGrant: true},
		{name: "escalate at first", attrs: escalate},
		{name: "escalate after a failed grant", attrs: escalate, mayGrant: true, wantAllowed: true},
		{name: "bind a Role at first", attrs: bind("roles", "a")},
		{name: "bind a Role after a failed grant", attrs: bind("roles", "a"), mayGrant: true, wantAllowed: true},
		{name: "bind its own ClusterRole after a failed grant", attrs: bind(clusterRoles, "own"), mayGrant: true, wantAllowed: true},
		{name: "bind a recorded ClusterRole", attrs: bind(clusterRoles, "edit"), wantAllowed: true},
		{name: "bind another ClusterRole", attrs: bind(clusterRoles, "admin"), mayGrant: true},
	}
	for _, test := range tests {
		auth := newAuthorizer("own", "operator")
		auth.mayGrant = test.mayGrant
		auth.bindings.written["own"] = true
		auth.note(bindPermission("edit", ""))

		allowed := auth.permits(authorizationv1.SubjectAccessReviewSpec{ResourceAttributes: test.attrs})

		expect.Equal(t, test.name+": allowed", allowed, test.wantAllowed)
		expect.Equal(t, test.name+": recorded", auth.noted(), []missing.Permission{bindPermission("edit", "")})
	}
}

// Each rule in the server's error about a grant is a missing permission.
func TestRulesOfAForbiddenGrantAreMissing(t *testing.T) {
	checker := NewChecker(&project.Project{})
	var event audit.Event
	event.ObjectRef.Namespace = "team"
	event.ResponseStatus.Code = http.StatusForbidden
	event.ResponseStatus.Message = `user "a" (groups=["b"]) is attempting to grant RBAC permissions not currently held:
{APIGroups:[""], Resources:["pods"], Verbs:["get" "list"]}
{APIGroups:["apps"], Resources:["deployments"], ResourceNames:["web"], Verbs:["patch"]}`

	checker.Note(event, nil)

	got := checker.Missing()
	slices.SortFunc(got, func(a, b missing.Permission) int { return strings.Compare(a.Verb, b.Verb) })
	expect.Equal(t, "missing permissions", got, []missing.Permission{
		{Verb: "get", Resource: "pods", Namespace: "team"},
		{Verb: "list", Resource: "pods", Namespace: "team"},
		{Verb: "patch", Group: "apps", Resource: "deployments", Namespace: "team", Name: "web"},
	})
	expect.Equal(t, "the operator may now grant any permission", checker.authorizer.mayGrant, true)
}

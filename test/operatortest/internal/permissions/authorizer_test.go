// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// The operator can do without watching a named object that holds its caBundle, so that permission
// is not reported as missing.
func TestWatchForTheCAIsOptional(t *testing.T) {
	isRequired := map[missing.Permission]bool{
		{Verb: "watch", Resource: "validatingwebhookconfigurations", Name: "a"}: false,
		{Verb: "watch", Resource: "mutatingwebhookconfigurations", Name: "a"}:   false,
		{Verb: "watch", Resource: "customresourcedefinitions", Name: "a"}:       false,
		{Verb: "patch", Resource: "customresourcedefinitions", Name: "a"}:       true,
		{Verb: "watch", Resource: "customresourcedefinitions"}:                  true,
		{Verb: "watch", Resource: "secrets", Name: "a"}:                         true,
	}
	for permission, want := range isRequired {
		auth := newAuthorizer("own", "operator")

		required := auth.note(permission)

		name := fmt.Sprintf("%+v", permission)
		expect.Equal(t, name+" is required", required, want)
		expect.Equal(t, name+" is recorded", slices.Contains(auth.noted(), permission), want)
	}
}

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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

const roleForOneConfigMap = `
{apiVersion: apps/v1, kind: Deployment, metadata: {name: a, namespace: own},
  spec: {template: {spec: {containers: [{name: manager}]}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a, namespace: own},
  rules: [{apiGroups: [""], resources: [configmaps], resourceNames: [standard], verbs: [patch]}]}`

// A name that the test has made up excuses a request only if a real name could have been allowed.
func TestInventedNames(t *testing.T) {
	p, err := project.Parse(t.TempDir(), []byte(roleForOneConfigMap))
	expect.ErrorIs(t, "Parse", err, nil)

	for name, tc := range map[string]struct {
		verb, namespace, object string
		wantMissing             int
	}{
		"invented name":      {verb: "patch", namespace: "own", object: "invented-1"},
		"invented namespace": {verb: "delete", namespace: "invented-1", object: "real"},
		"real name":          {verb: "patch", namespace: "own", object: "real", wantMissing: 1},
		"another verb":       {verb: "delete", namespace: "own", object: "invented-1", wantMissing: 1},
		"another namespace":  {verb: "patch", namespace: "other", object: "invented-1", wantMissing: 1},
	} {
		checker := NewChecker(p)
		checker.ExcuseNames("invented")

		checker.authorizer.note(missing.Permission{Verb: tc.verb, Resource: "configmaps", Namespace: tc.namespace, Name: tc.object})

		expect.Equal(t, name+": missing permissions", len(checker.Missing()), tc.wantMissing)
	}
}

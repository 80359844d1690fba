// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"encoding/json"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

const clusterRoles = "clusterroles"

// bindings decides what to advise when the API server rejects one of the operator's role bindings.
// RBAC lets a user bind a role if the user either holds all of its permissions, or has the bind
// verb for it.
//
// The bind verb is the right advice only for a foreign ClusterRole, meaning one that the operator
// did not write itself, such as edit. It does not suit other roles, because their names often
// derive from a test's objects and so cannot go into an RBAC marker. Besides, an operator that
// writes a role must hold its permissions anyway.
//
// All access is guarded by authorizer.mu.
type bindings struct {
	// written holds the names of the ClusterRoles that the operator has written.
	written map[string]bool

	// lastAsked holds the role in the latest check for the bind verb, keyed by the namespace of the
	// binding.
	lastAsked map[string]rbacv1.RoleRef
}

func newBindings() bindings {
	return bindings{written: map[string]bool{}, lastAsked: map[string]rbacv1.RoleRef{}}
}

// noteQuestion records that the API server has asked whether the operator may bind a role.
func (b bindings) noteQuestion(attrs *authorizationv1.ResourceAttributes) {
	role := rbacv1.RoleRef{Kind: "Role", Name: attrs.Name}
	if attrs.Resource == clusterRoles {
		role.Kind = "ClusterRole"
	}
	b.lastAsked[attrs.Namespace] = role
}

// noteWrite records the ClusterRole that the operator wrote in e. It ignores other resources.
func (b bindings) noteWrite(e audit.Event) {
	if e.ObjectRef.Resource != clusterRoles {
		return
	}

	var role metav1.PartialObjectMetadata
	if err := json.Unmarshal(e.ResponseObject, &role); err == nil {
		b.written[role.Name] = true
	}
}

// foreignClusterRole returns the name of the foreign ClusterRole that the rejected request in e
// tried to bind. It returns "" if the request was not for a binding, or if the role is not a
// foreign ClusterRole.
func (b bindings) foreignClusterRole(e audit.Event) string {
	if e.ObjectRef.Resource != "rolebindings" && e.ObjectRef.Resource != "clusterrolebindings" {
		return ""
	}

	var binding struct{ RoleRef rbacv1.RoleRef }
	if err := json.Unmarshal(e.RequestObject, &binding); err != nil || binding.RoleRef.Name == "" {
		// A patch need not include roleRef. But just before it rejected the request, the server
		// asked whether the operator may bind that role.
		binding.RoleRef = b.lastAsked[e.ObjectRef.Namespace]
	}

	if binding.RoleRef.Kind != "ClusterRole" || b.written[binding.RoleRef.Name] {
		return ""
	}
	return binding.RoleRef.Name
}

func bindPermission(clusterRole, namespace string) missing.Permission {
	return missing.Permission{
		Verb:      "bind",
		Group:     rbacv1.GroupName,
		Resource:  clusterRoles,
		Namespace: namespace,
		Name:      clusterRole,
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	rbacv1ac "k8s.io/client-go/applyconfigurations/rbac/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// bindingRights lets the operator write roles and bindings, and bind the ClusterRole admin.
const bindingRights = `
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: binder}, rules: [
  {apiGroups: [rbac.authorization.k8s.io], resources: ["*"], verbs: [create, patch]},
  {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [admin], verbs: [bind]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: binder},
  roleRef: {kind: ClusterRole, name: binder}, subjects: [{kind: Group, name: "system:serviceaccounts"}]}
`

const bindingAdvice = addMarkersHeading + `
	// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,namespace=system,resourceNames=cluster-admin,verbs=bind
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,resourceNames="system:heapster",verbs=bind
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,resourceNames="system:node",verbs=bind
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,resourceNames=edit,verbs=bind
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,resourceNames=view,verbs=bind`

func bindingTo(role, namespace string) *rbacv1.RoleBinding {
	return &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: "team-"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: role},
	}
}

// To bind a ClusterRole that it has not written, an operator is advised to add one marker with the
// verb bind, rather than a marker for each permission of that role.
func TestOneMarkerForEachBoundRole(t *testing.T) {
	ctx := t.Context()
	rehearsal := startExample(t, renderExample(t)+bindingRights)
	defer stopAndExpectAdvice(t, rehearsal, bindingAdvice)
	asOperator := newOperatorClient(t, rehearsal)
	operatorNamespace := rehearsal.project.Pod.Namespace
	// The first attempt is rejected and recorded, and a later one is allowed.
	createWithRetry := func(object client.Object) {
		t.Helper()
		retryUntilSuccess(t, rehearsal, func(ctx context.Context) error { return asOperator.Create(ctx, object) })
	}

	// No marker is needed: the operator may bind admin, and everybody holds system:basic-user.
	harness.Must(t, asOperator.Create(ctx, bindingTo("admin", "default")))
	harness.Must(t, asOperator.Create(ctx, bindingTo("system:basic-user", "default")))

	// For a role that the operator writes itself, it must hold the permissions.
	createWithRetry(&rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: "own"},
		Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"pods/log"}, Verbs: []string{"get"}},
		},
	})
	createWithRetry(bindingTo("own", "default"))

	// A marker has namespace=system only if all bindings are in the operator's namespace.
	createWithRetry(bindingTo("edit", operatorNamespace))
	createWithRetry(bindingTo("edit", "default"))
	createWithRetry(bindingTo("cluster-admin", operatorNamespace))
	createWithRetry(&rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "all"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "system:node"},
	})

	// The role is also identified in a server-side apply.
	viewRole := rbacv1ac.RoleRef().WithKind("ClusterRole").WithName("view")
	applied := rbacv1ac.RoleBinding("applied", "default").WithRoleRef(viewRole)
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return asOperator.Apply(ctx, applied, client.FieldOwner("operator"))
	})

	// It is even identified for a patch that does not mention it.
	existing := bindingTo("system:heapster", "default")
	harness.Must(t, newClient(t, rehearsal.Config).Create(ctx, existing))
	setSubjects := client.RawPatch(types.MergePatchType, []byte(`{"subjects":[{"kind":"Group","name":"team"}]}`))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return asOperator.Patch(ctx, existing, setSubjects)
	})
}

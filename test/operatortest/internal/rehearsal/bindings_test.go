// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	rbacv1ac "k8s.io/client-go/applyconfigurations/rbac/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
)

// bindingRights lets the operator write roles and bindings. It has followed the advice for admin.
const bindingRights = `
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: binder}, rules: [
  {apiGroups: [rbac.authorization.k8s.io], resources: ["*"], verbs: [create, patch]},
  {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [admin], verbs: [bind]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: binder},
  roleRef: {kind: ClusterRole, name: binder}, subjects: [{kind: Group, name: "system:serviceaccounts"}]}
`

const bindingAdvice = `The operator's role is missing permissions. Add these markers to your controllers, and run make test again:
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

func TestOneMarkerForEachBoundRole(t *testing.T) {
	ctx := t.Context()
	rendered, err := output(ctx, example, "make", "--silent", "--no-print-directory", "render")
	must(t, err)
	m, err := parse(append(rendered, bindingRights...))
	must(t, err)
	r, err := start(ctx, Options{Dir: example, Log: t.Output()}, m)
	must(t, err)
	defer func() {
		err := r.Stop()
		if got, ok := errors.AsType[*Incomplete](err); !ok || got.Other != nil || got.Missing.String() != bindingAdvice {
			t.Errorf("got %v, want:\n%s", err, bindingAdvice)
		}
	}()
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(r.tempDir, "kubeconfig"))
	must(t, err)
	operator := clientOf(t, config)

	must(t, operator.Create(ctx, bindingTo("admin", "default")))
	must(t, operator.Create(ctx, bindingTo("system:basic-user", "default"))) // everybody has its permissions
	for _, object := range []client.Object{
		&rbacv1.ClusterRole{
			ObjectMeta: metav1.ObjectMeta{Name: "own"},
			Rules:      []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"pods/log"}, Verbs: []string{"get"}}},
		},
		bindingTo("own", "default"),
		bindingTo("edit", m.namespace),
		bindingTo("edit", "default"),
		bindingTo("cluster-admin", m.namespace),
		&rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "all"}, RoleRef: bindingTo("system:node", "").RoleRef},
	} {
		// As for a reconciler, the first request is rejected, and a later one goes through.
		must(t, r.Wait(ctx, func(ctx context.Context) error { return operator.Create(ctx, object) }))
	}

	applied := rbacv1ac.RoleBinding("applied", "default").WithRoleRef(rbacv1ac.RoleRef().WithKind("ClusterRole").WithName("view"))
	must(t, r.Wait(ctx, func(ctx context.Context) error { return operator.Apply(ctx, applied, client.FieldOwner("operator")) }))

	existing := bindingTo("system:heapster", "default")
	must(t, clientOf(t, r.Config).Create(ctx, existing))
	subjects := client.RawPatch(types.MergePatchType, []byte(`{"subjects":[{"kind":"Group","name":"team"}]}`))
	must(t, r.Wait(ctx, func(ctx context.Context) error { return operator.Patch(ctx, existing, subjects) }))
}

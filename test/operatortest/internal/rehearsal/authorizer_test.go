// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// If RBAC forbids a request of the operator, the request is allowed anyway and Stop reports it.
// That way, one run finds every missing permission.
func TestForbiddenRequestsGoThrough(t *testing.T) {
	ctx := t.Context()
	// Take two permissions from the example operator: to watch Websites, and to create Deployments.
	const (
		websiteRule    = "  - websites\n  verbs:\n  - get\n  - list\n"
		deploymentRule = "  - deployments\n  verbs:\n"
	)
	rendered := replaceOnce(t, renderExample(t), websiteRule+"  - watch\n", websiteRule)
	rendered = replaceOnce(t, rendered, deploymentRule+"  - create\n", deploymentRule)
	rehearsal := startExample(t, rendered)
	defer stopAndExpectAdvice(t, rehearsal, forbiddenRequestsAdvice)
	asOperator := newOperatorClient(t, rehearsal)

	// The operator still reconciles a Website. It creates the Service after the Deployment.
	key := client.ObjectKey{Namespace: "default", Name: "a"}
	harness.Must(t, rehearsal.admin.Create(ctx, website(key.Name)))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return asOperator.Get(ctx, key, &corev1.Service{})
	})

	// Further requests with its credentials are allowed too.
	ownKey := client.ObjectKey{Namespace: rehearsal.project.Pod.Namespace, Name: "a"}
	if err := asOperator.Get(ctx, ownKey, &corev1.ConfigMap{}); !apierrors.IsNotFound(err) {
		t.Errorf("the operator gets %v, want NotFound", err)
	}

	// Those of other users are not.
	otherUser := rest.CopyConfig(rehearsal.Config)
	otherUser.Impersonate.UserName = "another"
	if err := newClient(t, otherUser).Get(ctx, key, &corev1.Pod{}); !apierrors.IsForbidden(err) {
		t.Errorf("another user gets %v, want Forbidden", err)
	}

	// An operator that asks about a permission gets the real answer.
	review := &authorizationv1.SelfSubjectAccessReview{}
	review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Verb: "list", Resource: "nodes"}
	harness.Must(t, asOperator.Create(ctx, review))
	expect.Equal(t, "the operator may list nodes", review.Status.Allowed, false)

	// Granting a permission that the operator does not hold succeeds on a later attempt.
	harness.Must(t, asOperator.Create(ctx, roleThatGets("held", "secrets")))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return asOperator.Create(ctx, roleThatGets("not-held", "pods/log"))
	})
}

const forbiddenRequestsAdvice = addMarkersHeading + `
	// +kubebuilder:rbac:groups="",resources=configmaps,namespace=system,verbs=get
	// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=roles,verbs=create

config/rbac/role.yaml has these permissions, but the manifests do not grant them to the operator.
Check the roles and bindings that make render prints:
	deployments.apps in the namespace default: create
	websites.web.example.com in the whole cluster: watch`

func roleThatGets(name, resource string) *rbacv1.Role {
	return &rbacv1.Role{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{resource}, Verbs: []string{"get"}},
		},
	}
}

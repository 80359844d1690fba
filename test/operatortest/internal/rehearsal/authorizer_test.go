// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func clientOf(t *testing.T, config *rest.Config) client.Client {
	c, err := client.New(config, client.Options{})
	must(t, err)
	return c
}

// TestForbiddenRequestsGoThrough takes two rights from the example, and sends more requests in its name.
func TestForbiddenRequestsGoThrough(t *testing.T) {
	rendered, err := output(t.Context(), example, "make", "--silent", "--no-print-directory", "render")
	must(t, err)
	m, err := parse([]byte(strings.NewReplacer(
		"  - websites\n  verbs:\n  - get\n  - list\n  - watch\n", "  - websites\n  verbs:\n  - get\n  - list\n",
		"  - deployments\n  verbs:\n  - create\n", "  - deployments\n  verbs:\n",
	).Replace(string(rendered))))
	must(t, err)
	ctx := t.Context()
	r, err := start(ctx, Options{Dir: example, Log: t.Output()}, m)
	must(t, err)
	defer func() {
		const want = `The operator's role is missing permissions. Add these markers to your controllers, and run make test again:
	// +kubebuilder:rbac:groups="",resources=configmaps,namespace=system,verbs=get
	// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get
	// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=roles,verbs=create

config/rbac/role.yaml has these permissions, but the manifests do not grant them to the operator.
Check the roles and bindings that make render prints:
	deployments.apps in the namespace default: create
	websites.web.example.com in the whole cluster: watch`
		err := r.Stop()
		if incomplete, ok := errors.AsType[*Incomplete](err); !ok || incomplete.Other != nil || incomplete.Missing.String() != want {
			t.Errorf("got %v, want:\n%s", err, want)
		}
	}()

	own, err := clientcmd.BuildConfigFromFlags("", filepath.Join(r.tempDir, "kubeconfig"))
	must(t, err)
	another := rest.CopyConfig(r.Config)
	another.Impersonate.UserName = "another"
	operator, key := clientOf(t, own), client.ObjectKey{Namespace: "default", Name: "a"}
	must(t, r.admin.Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "metadata": map[string]any{"namespace": "default", "name": "a"}, "spec": map[string]any{},
	}}))
	must(t, r.Wait(ctx, func(ctx context.Context) error { return operator.Get(ctx, key, &corev1.Service{}) })) // it follows the Deployment
	if err := operator.Get(ctx, client.ObjectKey{Namespace: m.namespace, Name: "a"}, &corev1.ConfigMap{}); !apierrors.IsNotFound(err) {
		t.Errorf("the operator gets %v, want NotFound", err)
	}
	if err := clientOf(t, another).Get(ctx, key, &corev1.Pod{}); !apierrors.IsForbidden(err) {
		t.Errorf("another user gets %v, want Forbidden", err)
	}

	question := &authorizationv1.SelfSubjectAccessReview{}
	question.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Verb: "list", Resource: "nodes"}
	if must(t, operator.Create(ctx, question)); question.Status.Allowed {
		t.Error("the operator is told that it may list nodes")
	}

	grant := func(ctx context.Context, name, resource string) error {
		return operator.Create(ctx, &rbacv1.Role{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
			Rules:      []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{resource}, Verbs: []string{"get"}}},
		})
	}
	must(t, grant(ctx, "held", "secrets"))
	must(t, r.Wait(ctx, func(ctx context.Context) error { return grant(ctx, "not-held", "pods/log") }))
}

func TestWatchForTheCAIsOptional(t *testing.T) {
	for p, needed := range map[missing.Permission]bool{
		{Verb: "watch", Resource: "validatingwebhookconfigurations", Name: "a"}: false,
		{Verb: "watch", Resource: "mutatingwebhookconfigurations", Name: "a"}:   false,
		{Verb: "watch", Resource: "customresourcedefinitions", Name: "a"}:       false,
		{Verb: "patch", Resource: "customresourcedefinitions", Name: "a"}:       true,
		{Verb: "watch", Resource: "customresourcedefinitions"}:                  true,
		{Verb: "watch", Resource: "secrets", Name: "a"}:                         true,
	} {
		if a := newAuthorizer("own", "operator"); a.note(p) != needed || slices.Contains(a.noted(), p) != needed {
			t.Errorf("%+v: want needed to be %v", p, needed)
		}
	}
}

func TestRefusalOfAdmissionIsNoMissingPermission(t *testing.T) {
	a := newAuthorizer("own", "operator")
	output := &lineWriter{onLine: (&serverOutput{onForbidden: a.noteForbidden}).read}
	for _, part := range []string{`{"responseStatus":{"code":403,`, `"message":"denied: {APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"get\"]}"}}` + "\n"} {
		_, err := output.Write([]byte(part))
		must(t, err)
	}
	if len(a.noted()) > 0 || a.mayGrant {
		t.Errorf("noted %v", a.noted())
	}
}

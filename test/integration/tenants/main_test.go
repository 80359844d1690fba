// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tenants_test runs an operator for many tenants on the embedded API server.
package tenants_test

import (
	"context"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var version = schema.GroupVersion{Group: "example.com", Version: "v1"}

// Backup has converged when Scheduled equals Every.
type Backup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Every             metav1.Duration `json:"every"`
	Scheduled         metav1.Duration `json:"scheduled"`
}

func (b *Backup) DeepCopyObject() runtime.Object {
	return &Backup{b.TypeMeta, *b.DeepCopy(), b.Every, b.Scheduled}
}

type BackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []Backup `json:"items"`
}

func (l *BackupList) DeepCopyObject() runtime.Object {
	out := &BackupList{l.TypeMeta, *l.DeepCopy(), slices.Clone(l.Items)}
	for i := range out.Items {
		l.Items[i].DeepCopyInto(&out.Items[i].ObjectMeta)
	}
	return out
}

func definition(kind, plural string) envtest.CRDInstallOptions {
	return envtest.CRDInstallOptions{MaxTime: time.Minute, CRDs: []*apiextensionsv1.CustomResourceDefinition{{
		ObjectMeta: metav1.ObjectMeta{Name: plural + "." + version.Group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: version.Group, Scope: apiextensionsv1.NamespaceScoped, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind, Plural: plural},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: version.Version, Served: true, Storage: true, Schema: &apiextensionsv1.CustomResourceValidation{
				OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)},
			}}},
		},
	}}}
}

// object returns a tenant's only object of a kind.
func object(kind, tenant string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(version.WithKind(kind))
	u.SetNamespace(tenant)
	u.SetName("main")
	return u
}

// cluster is a server on which the operator may watch namespaces, and needs a role binding for all else.
type cluster struct {
	*testing.T
	admin               client.Client
	asAdmin, asOperator *rest.Config
}

var operator = []rbacv1.Subject{{Kind: "User", Name: "operator"}}

func startCluster(t *testing.T) *cluster {
	c, env, scheme := &cluster{T: t}, &envtest.Environment{CRDInstallOptions: definition("Backup", "backups")}, runtime.NewScheme()
	scheme.AddKnownTypes(version, &Backup{}, &BackupList{})
	metav1.AddToGroupVersion(scheme, version)
	c.must(corev1.AddToScheme(scheme))
	c.must(rbacv1.AddToScheme(scheme))
	config := harness.Start(t, env)
	user, err := env.AddUser(envtest.User{Name: "operator"}, &rest.Config{QPS: -1})
	c.must(err)
	c.asAdmin, c.asOperator = config, user.Config()
	c.admin, err = client.New(config, client.Options{Scheme: scheme})
	c.must(err)
	for name, rule := range map[string]rbacv1.PolicyRule{
		"namespaces": {APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"list", "watch"}},
		"tenant":     {APIGroups: []string{version.Group}, Resources: []string{"*"}, Verbs: []string{"list", "watch", "update"}},
	} {
		c.create(&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: name}, Rules: []rbacv1.PolicyRule{rule}})
	}
	c.create(&rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "operator"}, Subjects: operator, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "namespaces"}})
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) create(obj client.Object) { c.must(c.admin.Create(c.Context(), obj)) }

func (c *cluster) apply(u *unstructured.Unstructured) {
	c.must(c.admin.Apply(c.Context(), client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("test"), client.ForceOwnership))
}

// label creates or changes a namespace.
func (c *cluster) label(tenant, managed string) {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	u.SetName(tenant)
	u.SetLabels(map[string]string{"managed": managed})
	c.apply(u)
}

func (c *cluster) bind(tenant string) {
	c.create(&rbacv1.RoleBinding{ObjectMeta: metav1.ObjectMeta{Namespace: tenant, Name: "operator"}, Subjects: operator, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "tenant"}})
}

func (c *cluster) backUp(every string, tenants ...string) {
	for _, tenant := range tenants {
		u := object("Backup", tenant)
		u.Object["every"] = every
		c.apply(u)
	}
}

func (c *cluster) converged(tenant string) bool {
	var b Backup
	return c.admin.Get(c.Context(), client.ObjectKey{Namespace: tenant, Name: "main"}, &b) == nil && b.Scheduled == b.Every
}

// await waits until ok is true for each of the names.
func (c *cluster) await(what string, ok func(string) bool, names ...string) {
	c.Helper()
	for _, name := range names {
		if wait.PollUntilContextTimeout(c.Context(), 20*time.Millisecond, 2*time.Minute, true, func(context.Context) (bool, error) { return ok(name), nil }) != nil {
			c.Fatalf("timed out until %s %s", name, what)
		}
	}
}

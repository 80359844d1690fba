// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tenants_test runs an operator for many tenants on the embedded API server.
// A tenant is a namespace. The operator watches those with the label managed=yes.
package tenants_test

import (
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
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// timeout is the time in which an expected state must be reached.
const timeout = 2 * time.Minute

var groupVersion = schema.GroupVersion{Group: "example.com", Version: "v1"}

// Backup is the operator's custom resource. The user sets Every, and the operator copies it to
// Scheduled.
type Backup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Every             metav1.Duration `json:"every"`
	Scheduled         metav1.Duration `json:"scheduled"`
}

func (b *Backup) DeepCopyObject() runtime.Object {
	out := *b
	b.DeepCopyInto(&out.ObjectMeta)
	return &out
}

type BackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []Backup `json:"items"`
}

func (l *BackupList) DeepCopyObject() runtime.Object {
	out := &BackupList{TypeMeta: l.TypeMeta, ListMeta: *l.DeepCopy(), Items: slices.Clone(l.Items)}
	for i := range out.Items {
		l.Items[i].DeepCopyInto(&out.Items[i].ObjectMeta)
	}
	return out
}

// crdOptions returns the options to install a namespaced CRD that accepts any fields.
func crdOptions(kind, plural string) envtest.CRDInstallOptions {
	anyFields := &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	crd := &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: plural + "." + groupVersion.Group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: groupVersion.Group,
			Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind, Plural: plural},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name:    groupVersion.Version,
				Served:  true,
				Storage: true,
				Schema:  &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: anyFields},
			}},
		},
	}
	return envtest.CRDInstallOptions{MaxTime: time.Minute, CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
}

// newObject returns a tenant's only object of a kind. Its name is "main".
func newObject(kind, tenant string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(groupVersion.WithKind(kind))
	u.SetNamespace(tenant)
	u.SetName("main")
	return u
}

// cluster is an API server on which the operator may watch namespaces. To read a tenant's objects,
// it needs the RoleBinding from grantAccess.
type cluster struct {
	*testing.T
	admin               client.Client
	asAdmin, asOperator *rest.Config
}

var operatorSubjects = []rbacv1.Subject{{Kind: "User", Name: "operator"}}

// startCluster starts a server with the Backup CRD, and with the operator's user and roles.
func startCluster(t *testing.T) *cluster {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(groupVersion, &Backup{}, &BackupList{})
	metav1.AddToGroupVersion(scheme, groupVersion)
	harness.Must(t, corev1.AddToScheme(scheme), rbacv1.AddToScheme(scheme))

	env := &envtest.Environment{CRDInstallOptions: crdOptions("Backup", "backups")}
	config := harness.Start(t, env)
	user, err := env.AddUser(envtest.User{Name: "operator"}, &rest.Config{QPS: -1}) // no rate limit
	harness.Must(t, err)
	admin, err := client.New(config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	c := &cluster{T: t, admin: admin, asAdmin: config, asOperator: user.Config()}

	for name, rule := range map[string]rbacv1.PolicyRule{
		"namespaces": {APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"list", "watch"}},
		"tenant": {
			APIGroups: []string{groupVersion.Group},
			Resources: []string{"*"},
			Verbs:     []string{"list", "watch", "update"},
		},
	} {
		c.create(&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: name}, Rules: []rbacv1.PolicyRule{rule}})
	}
	c.create(&rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "operator"},
		Subjects:   operatorSubjects,
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "namespaces"},
	})
	return c
}

func (c *cluster) create(obj client.Object) {
	c.Helper()
	harness.Must(c, c.admin.Create(c.Context(), obj))
}

func (c *cluster) apply(u *unstructured.Unstructured) {
	c.Helper()
	desired := client.ApplyConfigurationFromUnstructured(u)
	harness.Must(c, c.admin.Apply(c.Context(), desired, client.FieldOwner("test"), client.ForceOwnership))
}

// setManagedLabel sets the label "managed" of a namespace, and creates the namespace if necessary.
func (c *cluster) setManagedLabel(tenant, managed string) {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	u.SetName(tenant)
	u.SetLabels(map[string]string{"managed": managed})
	c.apply(u)
}

// grantAccess lets the operator watch and update a tenant's custom resources.
func (c *cluster) grantAccess(tenant string) {
	c.create(&rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: tenant, Name: "operator"},
		Subjects:   operatorSubjects,
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "tenant"},
	})
}

// applyBackups creates or changes the Backup of each tenant. The server does not validate every.
func (c *cluster) applyBackups(every string, tenants ...string) {
	for _, tenant := range tenants {
		u := newObject("Backup", tenant)
		u.Object["every"] = every
		c.apply(u)
	}
}

// awaitReconciled waits until the operator has processed the latest change to each tenant's Backup.
func (c *cluster) awaitReconciled(tenants ...string) {
	c.Helper()
	c.awaitEach(tenants, "is reconciled", func(tenant string) bool {
		var backup Backup
		err := c.admin.Get(c.Context(), client.ObjectKey{Namespace: tenant, Name: "main"}, &backup)
		return err == nil && backup.Scheduled == backup.Every
	})
}

// awaitEach waits until ok is true for each tenant in turn.
func (c *cluster) awaitEach(tenants []string, what string, ok func(tenant string) bool) {
	c.Helper()
	for _, tenant := range tenants {
		harness.Within(c, timeout, tenant+" "+what, func() bool { return ok(tenant) })
	}
}

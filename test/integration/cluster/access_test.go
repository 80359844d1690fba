// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"errors"
	"fmt"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// createTokenSecret creates the ServiceAccount "robot" and a Secret that asks for its token.
func createTokenSecret(t *testing.T, c client.Client, ns string) *corev1.Secret {
	t.Helper()
	meta := metav1.ObjectMeta{Namespace: ns, Name: "robot"}
	harness.Must(t, c.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: meta}))

	meta.Annotations = map[string]string{corev1.ServiceAccountNameKey: "robot"}
	secret := &corev1.Secret{ObjectMeta: meta, Type: corev1.SecretTypeServiceAccountToken}
	harness.Must(t, c.Create(t.Context(), secret))
	return secret
}

// awaitLogin waits until the token and the CA in a Secret suffice to log in as its account.
func awaitLogin(t *testing.T, c client.Client, host string, secret *corev1.Secret) {
	t.Helper()
	review := &authenticationv1.SelfSubjectReview{}
	eventually(t, "the token is accepted", func() error {
		harness.Must(t, c.Get(t.Context(), client.ObjectKeyFromObject(secret), secret))
		if len(secret.Data["token"]) == 0 {
			return errors.New("the Secret has no token")
		}

		config := &rest.Config{Host: host, BearerToken: string(secret.Data["token"])}
		config.CAData = secret.Data["ca.crt"]
		robot, err := client.New(config, client.Options{})
		harness.Must(t, err)
		return robot.Create(t.Context(), review)
	})

	wantUser := "system:serviceaccount:" + secret.Namespace + ":robot"
	expect.Equal(t, "user of the token", review.Status.UserInfo.Username, wantUser)
}

// The cluster fills a token Secret, and deletes that Secret with its ServiceAccount.
func TestTokenLastsAsLongAsItsAccount(t *testing.T) {
	t.Parallel()
	secret := createTokenSecret(t, c, namespace(t))
	awaitLogin(t, c, env.Config.Host, secret)

	account := &corev1.ServiceAccount{ObjectMeta: objectMeta(secret.Namespace, "robot")}
	harness.Must(t, c.Delete(t.Context(), account))

	awaitGone(t, secret)
}

// gadgetViewerRole is aggregated into the role view, and from there into edit and admin.
const gadgetViewerRole = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gadgets
  labels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}
rules: [{apiGroups: [""], resources: [gadgets], verbs: [get]}]`

const teamAdminBinding = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: team}
roleRef: {kind: ClusterRole, name: admin}
subjects: [{kind: Group, name: team}]`

// A data directory can come from a release without the controllers for tokens, quotas and
// aggregated roles. After an upgrade, they must process the objects that are already stored.
func TestControllersCatchUpWithStoredObjects(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := &envtest.Environment{
		Cluster:            true,
		ControlPlane:       envtest.ControlPlane{Etcd: &envtest.Etcd{DataDir: t.TempDir()}},
		WithoutControllers: []string{"clusterrole-aggregation", "resourcequota", "serviceaccount-token"},
	}
	config, err := cluster.Start()
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, cluster.Stop()) })
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)

	secret := createTokenSecret(t, c, "default")
	quota := newQuota("default", "secrets", "5")
	harness.Must(t, c.Create(ctx, quota))
	harness.Must(t, c.Create(ctx, objectFromYAML(t, gadgetViewerRole)))
	harness.Must(t, c.Create(ctx, objectFromYAML(t, teamAdminBinding)))

	// Even when the other controllers have done their work, those objects are untouched.
	harness.Must(t, c.Create(ctx, deployment("default", "web", 1)))
	eventually(t, "the Deployment has a pod", func() error {
		var pods corev1.PodList
		if err := c.List(ctx, &pods); err != nil || len(pods.Items) == 0 {
			return fmt.Errorf("no pod: %v", err)
		}
		return nil
	})
	adminRole := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "admin"}}
	for _, object := range []client.Object{secret, quota, adminRole} {
		harness.Must(t, c.Get(ctx, client.ObjectKeyFromObject(object), object))
	}
	expect.Equal(t, "keys in the token Secret", len(secret.Data), 0)
	expect.Equal(t, "limits in the quota's status", len(quota.Status.Hard), 0)
	expect.Equal(t, "rules of the admin role", len(adminRole.Rules), 0)

	// The quota controller must also work without the garbage collector, whose informers it shares.
	cluster.WithoutControllers = []string{"garbagecollector"}
	for _, step := range []string{"upgrade", "restart"} {
		harness.Must(t, cluster.Stop())
		_, err = cluster.Start()
		harness.Must(t, err)

		// Roles are aggregated before Start returns, so this check does not wait.
		for _, resource := range []string{"gadgets", "pods", "secrets"} {
			if !teamMayGet(t, c, resource) {
				t.Errorf("after the %s, the admin role does not allow getting %s", step, resource)
			}
		}
		awaitLogin(t, c, config.Host, secret)
		awaitQuotaUsage(t, c, quota, "1")
	}
}

// teamMayGet reports whether the group "team" is allowed to get a resource.
func teamMayGet(t *testing.T, c client.Client, resource string) bool {
	t.Helper()
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		Groups:             []string{"team"},
		ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "get", Resource: resource},
	}}
	harness.Must(t, c.Create(t.Context(), review))
	return review.Status.Allowed
}

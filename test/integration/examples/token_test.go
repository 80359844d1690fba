// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// createAccountToken creates a ServiceAccount in the namespace "default", and returns a bearer
// token for it.
func createAccountToken(t *testing.T, name string) string {
	t.Helper()
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	createIfMissing(t, account)

	request := &authenticationv1.TokenRequest{}
	harness.Must(t, live.SubResource("token").Create(t.Context(), account, request))
	return request.Status.Token
}

// allowReadingMetrics lets a ServiceAccount of the namespace "default" get /metrics.
func allowReadingMetrics(t *testing.T, account string) {
	t.Helper()
	createIfMissing(t, &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: account},
		Rules:      []rbacv1.PolicyRule{{NonResourceURLs: []string{"/metrics"}, Verbs: []string{"get"}}},
	})
	createIfMissing(t, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: account},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: account},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: "default", Name: account}},
	})
}

// createIfMissing creates obj, unless an earlier run under -count has left it on the server.
func createIfMissing(t *testing.T, obj client.Object) {
	t.Helper()
	harness.Must(t, client.IgnoreAlreadyExists(live.Create(t.Context(), obj)))
}

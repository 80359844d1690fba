// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"fmt"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var must = harness.Must

// runInBackground runs a manager until it is stopped or the test ends.
func runInBackground(t *testing.T, m manager.Manager) *replica {
	ctx, cancel := context.WithCancel(t.Context())
	r := &replica{Manager: m, cancel: cancel, ended: make(chan error, 1)}
	go func() { r.ended <- m.Start(ctx) }()
	t.Cleanup(cancel)
	return r
}

// mergePatch formats a JSON merge patch.
func mergePatch(format string, args ...any) client.Patch {
	return client.RawPatch(client.Merge.Type(), fmt.Appendf(nil, format, args...))
}

// createServiceAccountToken creates a service account and returns a token for it. Without
// audiences, the token is for the API server.
func createServiceAccountToken(t *testing.T, name string, audiences ...string) string {
	t.Helper()
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	must(t, live.Create(t.Context(), account))
	request := &authenticationv1.TokenRequest{}
	request.Spec.Audiences = audiences
	must(t, live.SubResource("token").Create(t.Context(), account, request))
	return request.Status.Token
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	admission "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

// In cluster mode, the ClusterRole "admin" has its aggregated rules as soon as the server is ready.
func TestRolesAtTheStart(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		cluster        bool
		flags          []string
		wantAggregated bool
	}{
		"a plain server has empty roles": {wantAggregated: false},
		"a cluster without the RBAC authorizer": {
			cluster:        true,
			flags:          []string{"authorization-mode=AlwaysAllow"},
			wantAggregated: true,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			s := serve(t, func(o *server.Options) { o.Cluster, o.Flags = tc.cluster, tc.flags })
			roles := clientFor(t, s.Config()).RbacV1().ClusterRoles()

			admin, err := roles.Get(t.Context(), "admin", metav1.GetOptions{})

			must(t, err)
			// "admin" gets pods/log only by aggregation from "view".
			if got := strings.Contains(admin.String(), "pods/log"); got != tc.wantAggregated {
				t.Errorf("admin has the rules of view: got %t, want %t", got, tc.wantAggregated)
			}
		})
	}
}

// A stored webhook can block role aggregation, because its operator starts only after the cluster.
// The server must start anyway, and print a warning.
func TestWebhookForRolesDoesNotPreventTheStart(t *testing.T) {
	t.Parallel()
	broken := httptest.NewServer(http.NotFoundHandler()) // has no TLS, so every call fails
	defer broken.Close()
	hook := &admission.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "roles"},
		Webhooks: []admission.ValidatingWebhook{{
			Name:                    "roles.example.com",
			AdmissionReviewVersions: []string{"v1"},
			SideEffects:             new(admission.SideEffectClassNone),
			ClientConfig: admission.WebhookClientConfig{
				URL: new("https://" + broken.Listener.Addr().String()),
			},
			Rules: []admission.RuleWithOperations{{
				Operations: []admission.OperationType{admission.Update},
				Rule: admission.Rule{
					APIGroups:   []string{"*"},
					APIVersions: []string{"*"},
					Resources:   []string{"clusterroles"},
				},
			}},
		}},
	}

	// Store the webhook with a plain server, which does not aggregate roles.
	dir := t.TempDir()
	plain := start(t, "--data-dir", dir)
	hooks := plain.client(t).AdmissionregistrationV1().ValidatingWebhookConfigurations()
	_, err := hooks.Create(t.Context(), hook, metav1.CreateOptions{})
	must(t, err)
	plain.stop(t)

	cluster := start(t, "--data-dir", dir, "--cluster")
	cluster.stop(t)

	wantContains(t, "standard error", cluster.stderr.String(), "is missing the rules of")
}

// controllers.Start runs every controller that Names lists. It refuses the token controller, which
// needs the server's signing key.
func TestStartAcceptsAllNamesButNotTokens(t *testing.T) {
	config := serve(t).Config()

	set, err := controllers.Start(t.Context(), config, controllers.Names()...)
	must(t, err)
	defer set.Stop()
	must(t, set.WaitForSync(t.Context()))

	_, err = controllers.Start(t.Context(), config, controllers.ServiceAccountTokens)
	wantContains(t, "error for the token controller", fmt.Sprint(err), "signing key")
}

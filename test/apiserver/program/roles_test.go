// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	admission "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

func TestRolesAtTheStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flags   []string
		cluster bool
	}{
		"a plain server has empty roles":        {},
		"a cluster without the RBAC authorizer": {flags: []string{"authorization-mode=AlwaysAllow"}, cluster: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := serve(t, func(o *server.Options) { o.Cluster, o.Flags = c.cluster, c.flags })
			admin, err := clientFor(t, s.Config()).RbacV1().ClusterRoles().Get(t.Context(), "admin", metav1.GetOptions{})
			must(t, err)
			if got := strings.Contains(admin.String(), "pods/log"); got != c.cluster {
				t.Errorf("admin has the rules of view: got %t, want %t", got, c.cluster)
			}
		})
	}
}

// The operator that serves a stored webhook starts only after the cluster.
func TestWebhookForRolesDoesNotPreventTheStart(t *testing.T) {
	t.Parallel()
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	dir := t.TempDir()
	first := start(t, "--data-dir", dir)
	hook := &admission.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "roles"},
		Webhooks: []admission.ValidatingWebhook{{
			Name: "roles.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admission.SideEffectClassNone),
			ClientConfig: admission.WebhookClientConfig{URL: new("https://" + broken.Listener.Addr().String())},
			Rules: []admission.RuleWithOperations{{
				Operations: []admission.OperationType{admission.Update},
				Rule:       admission.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"clusterroles"}},
			}},
		}},
	}
	_, err := first.client(t).AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(t.Context(), hook, metav1.CreateOptions{})
	must(t, err)
	first.stop(t)

	again := start(t, "--data-dir", dir, "--cluster")
	again.stop(t)
	if got, want := again.stderr.String(), "is missing the rules of"; !strings.Contains(got, want) {
		t.Errorf("got %q, want a note with %q", got, want)
	}
}

func TestStartAcceptsAllNamesButNotTokens(t *testing.T) {
	config := serve(t).Config()
	set, err := controllers.Start(t.Context(), config, controllers.Names()...)
	must(t, err)
	defer set.Stop()
	must(t, set.WaitForSync(t.Context()))
	if _, err := controllers.Start(t.Context(), config, controllers.ServiceAccountTokens); !strings.Contains(text(err), "signing key") {
		t.Errorf("got %v, want an error about the signing key", err)
	}
}

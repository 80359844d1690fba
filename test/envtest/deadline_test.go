// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	empty := httptest.NewServer(http.NotFoundHandler())
	defer empty.Close()
	config := &rest.Config{Host: empty.URL}
	crds := []*apiextensionsv1.CustomResourceDefinition{{
		ObjectMeta: metav1.ObjectMeta{Name: "as.example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: "example.com", Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v1", Served: true}},
		},
	}}

	address := empty.Listener.Addr().(*net.TCPAddr)
	hooks := envtest.WebhookInstallOptions{LocalServingHost: address.IP.String(), LocalServingPort: address.Port, MaxTime: timeout}
	hooks.ValidatingWebhooks = []*admissionregistrationv1.ValidatingWebhookConfiguration{{
		ObjectMeta: metav1.ObjectMeta{Name: "checks"},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			ClientConfig: admissionregistrationv1.WebhookClientConfig{URL: new("https://" + address.String() + "/check")},
		}},
	}}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()

	t.Setenv(pretend, "mute")
	t.Setenv("WHERRY_APISERVER", self(t))
	t.Setenv("KUBEBUILDER_ASSETS", "")
	late := &harness.LateTest{T: t}
	deadline.Learn(late)
	for want, wait := range map[string]func() error{
		"is not served after 0s":    func() error { return envtest.WaitForCRDs(config, crds, envtest.CRDInstallOptions{MaxTime: timeout}) },
		"checks are not installed":  func() error { return envtest.WaitForWebhooks(config, nil, hooks.ValidatingWebhooks, hooks) },
		"no webhook server answers": func() error { return hooks.WaitUntilServed(ctx) },
		"was not ready within 0s": func() error {
			_, err := (&envtest.Environment{}).Start()
			return err
		},
	} {
		late.Late.Store(true)
		late.WantFailure(func() { late.Fatal(wait()) }, want, "raise -timeout")
	}
	if ctx.Err() != nil {
		t.Errorf("a wait has taken its usual %v", timeout)
	}
}

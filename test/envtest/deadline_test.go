// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Shortly before go test's -timeout, each wait gives up, says what it was waiting for, and advises
// raising the timeout.
func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	// This server answers 404 over plain HTTP, so no CRD or webhook ever becomes ready.
	empty := httptest.NewServer(http.NotFoundHandler())
	defer empty.Close()
	config := &rest.Config{Host: empty.URL}
	crds := []*apiextensionsv1.CustomResourceDefinition{{
		ObjectMeta: metav1.ObjectMeta{Name: "as.example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group:    "example.com",
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v1", Served: true}},
		},
	}}

	address := empty.Listener.Addr().(*net.TCPAddr)
	hooks := envtest.WebhookInstallOptions{
		LocalServingHost: address.IP.String(), LocalServingPort: address.Port, MaxTime: timeout,
	}
	hookURL := "https://" + address.String() + "/check"
	hooks.ValidatingWebhooks = []*admissionregistrationv1.ValidatingWebhookConfiguration{{
		ObjectMeta: metav1.ObjectMeta{Name: "checks"},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			ClientConfig: admissionregistrationv1.WebhookClientConfig{URL: &hookURL},
		}},
	}}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()

	// Start runs this test binary as its API server, in a mode in which it never becomes ready.
	t.Setenv(pretend, "mute")
	t.Setenv("WHERRY_APISERVER", self(t))
	t.Setenv("KUBEBUILDER_ASSETS", "")

	// A LateTest can pretend that its deadline is near.
	lateTest := &harness.LateTest{T: t}
	deadline.Learn(lateTest)
	lateTest.Late.Store(true)
	defer lateTest.Late.Store(false)
	wantGaveUp := func(err error, reason string) {
		t.Helper()
		expect.Contains(t, "error", fmt.Sprint(err), reason)
		expect.Contains(t, "error", fmt.Sprint(err), "raise -timeout")
	}

	err := envtest.WaitForCRDs(config, crds, envtest.CRDInstallOptions{MaxTime: timeout})
	wantGaveUp(err, "is not served after 0s")

	err = envtest.WaitForWebhooks(config, nil, hooks.ValidatingWebhooks, hooks)
	wantGaveUp(err, "checks are not installed")

	err = hooks.WaitUntilServed(ctx)
	wantGaveUp(err, "no webhook server answers")

	_, err = (&envtest.Environment{}).Start()
	wantGaveUp(err, "was not ready within 0s")

	if ctx.Err() != nil {
		t.Errorf("a wait has taken its usual %v", timeout)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// appWebhook returns a configuration that sends every write of an App to the path /check.
func appWebhook() *admissionv1.ValidatingWebhookConfiguration {
	service := &admissionv1.ServiceReference{Namespace: "default", Name: "hook", Path: new("/check")}
	return &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "apps"},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name:                    "apps.example.com",
			AdmissionReviewVersions: []string{"v1"},
			SideEffects:             new(admissionv1.SideEffectClassNone),
			ClientConfig:            admissionv1.WebhookClientConfig{Service: service},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll},
				Rule: admissionv1.Rule{
					APIGroups:   []string{appGroup.Group},
					APIVersions: []string{"v1"},
					Resources:   []string{"apps", "apps/status"},
				},
			}},
		}},
	}
}

// An operator that was migrated from controller-runtime has the garbage collector off in its tests,
// and often has webhooks. If Explore starts the server, it must turn the collector on, and serve
// the webhooks again after each simulated crash. Explore itself fails the test otherwise.
func TestWebhooksAndGarbage(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a second server")
	}
	envtest.DefaultWithoutControllers = []string{"garbagecollector"}
	defer func() { envtest.DefaultWithoutControllers = nil }()
	env := &envtest.Environment{
		ControlPlaneStartTimeout: harness.StartLimit,
		CRDs:                     []*apiextensionsv1.CustomResourceDefinition{appCRD()},
	}
	webhooks := &env.WebhookInstallOptions
	webhooks.ValidatingWebhooks = []*admissionv1.ValidatingWebhookConfiguration{appWebhook()}

	setup := func(mgr ctrl.Manager) error {
		allow := func(context.Context, admission.Request) admission.Response { return admission.Allowed("") }
		mgr.GetWebhookServer().Register("/check", &admission.Webhook{Handler: admission.HandlerFunc(allow)})
		return childThenReady(mgr)
	}
	scenario := newAppScenario(setup, remove("one"))
	scenario.Check = func(ctx context.Context, c client.Client) error {
		err := c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "one"}, &corev1.ConfigMap{})
		if !apierrors.IsNotFound(err) {
			return errors.New("the child was not collected")
		}
		return nil
	}
	t.Setenv(planVariable, endsBefore+firstStatusUpdate) // Try only this one crash.

	// With the default webhook server.
	Explore(t, env, scenario)

	// With the user's own server and mux, on which /check must not be registered twice.
	scenario.Options.WebhookServer = webhook.NewServer(webhook.Options{
		Host:       webhooks.LocalServingHost,
		Port:       webhooks.LocalServingPort,
		CertDir:    webhooks.LocalServingCertDir,
		WebhookMux: http.NewServeMux(),
	})
	Explore(t, env, scenario)
}

// A customServer is a webhook server that Explore cannot copy, like that of package certs.
type customServer struct{ webhook.Server }

// allowAll is a validator that admits every ConfigMap.
type allowAll struct{}

func (allowAll) ValidateCreate(context.Context, *corev1.ConfigMap) (admission.Warnings, error) {
	return nil, nil
}

func (allowAll) ValidateUpdate(_ context.Context, _, _ *corev1.ConfigMap) (admission.Warnings, error) {
	return nil, nil
}

func (allowAll) ValidateDelete(context.Context, *corev1.ConfigMap) (admission.Warnings, error) {
	return nil, nil
}

// All processes share a custom webhook server. A path that an earlier process has registered must
// not fail the next one's Setup, but a path that one process registers twice must.
func TestCustomWebhookServerAfterARestart(t *testing.T) {
	const path = "/validate--v1-configmap"
	server := customServer{webhook.NewServer(webhook.Options{})}
	r := &run{exploration: &exploration{}}
	r.scenario.Options.WebhookServer = server

	for i := range 2 {
		mgr, err := r.newManager(&process{}, &rest.Config{Host: "http://127.0.0.1:1"}) // it is never started
		if err != nil {
			t.Fatal(err)
		}
		addValidator := func() error {
			return ctrl.NewWebhookManagedBy(mgr, &corev1.ConfigMap{}).WithValidator(allowAll{}).Complete()
		}

		if err := addValidator(); err != nil {
			t.Errorf("process %d: the first validator failed: %v", i, err)
		}
		if err := addValidator(); err == nil {
			t.Errorf("process %d: a second validator at the same path was accepted", i)
		}
		if _, got := server.WebhookMux().Handler(httptest.NewRequest(http.MethodPost, path, nil)); got != path {
			t.Errorf("process %d: the server serves %q, want %q", i, got, path)
		}
	}
}

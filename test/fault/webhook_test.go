// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"net/http"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// TestWebhooksAndGarbage has Explore start the server of a migrated operator: it has a webhook, and no garbage collector by default.
func TestWebhooksAndGarbage(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a second server")
	}
	envtest.DefaultWithoutControllers = []string{"garbagecollector"}
	defer func() { envtest.DefaultWithoutControllers = nil }()
	own := &envtest.Environment{ControlPlaneStartTimeout: harness.StartLimit, CRDs: []*apiextensionsv1.CustomResourceDefinition{appCRD()}}
	o := &own.WebhookInstallOptions
	o.ValidatingWebhooks = []*admissionv1.ValidatingWebhookConfiguration{{
		ObjectMeta: metav1.ObjectMeta{Name: "apps"},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: "apps.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: "default", Name: "hook", Path: new("/check")}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll},
				Rule:       admissionv1.Rule{APIGroups: []string{appGroup.Group}, APIVersions: []string{"v1"}, Resources: []string{"apps", "apps/status"}},
			}},
		}},
	}}
	s := scenarioOf(func(mgr ctrl.Manager) error {
		allow := func(context.Context, admission.Request) admission.Response { return admission.Allowed("") }
		mgr.GetWebhookServer().Register("/check", &admission.Webhook{Handler: admission.HandlerFunc(allow)})
		return childThenReady(mgr)
	}, remove("one"))
	s.Check = func(ctx context.Context, c client.Client) error {
		if !apierrors.IsNotFound(c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "one"}, &corev1.ConfigMap{})) {
			return errors.New("the child was not collected")
		}
		return nil
	}
	t.Setenv(planVariable, endsBefore+firstStatus)
	Explore(t, own, s)
	s.Options.WebhookServer = webhook.NewServer(webhook.Options{
		Host: o.LocalServingHost, Port: o.LocalServingPort, CertDir: o.LocalServingCertDir, WebhookMux: http.NewServeMux(),
	})
	Explore(t, own, s)
}

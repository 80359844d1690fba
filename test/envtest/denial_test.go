// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func denyWithNotFound(w http.ResponseWriter, req *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(req.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	status := &metav1.Status{Code: http.StatusNotFound, Reason: metav1.StatusReasonNotFound, Message: "no backup found"}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: status}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review) // the API server reports a broken response
}

// webhookForCRDDeletions returns a configuration that lets server decide whether a CRD is deleted.
func webhookForCRDDeletions(server *httptest.Server) *registrationv1.ValidatingWebhookConfiguration {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	crds := registrationv1.Rule{APIGroups: []string{"apiextensions.k8s.io"}, APIVersions: []string{"v1"}, Resources: []string{"*"}}
	return &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "crds"},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name:                    "crds.example.com",
			AdmissionReviewVersions: []string{"v1"},
			SideEffects:             new(registrationv1.SideEffectClassNone),
			ClientConfig:            registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: ca},

			Rules: []registrationv1.RuleWithOperations{{Operations: []registrationv1.OperationType{registrationv1.Delete}, Rule: crds}},
		}},
	}
}

// A webhook can deny a deletion with NotFound. The CRD then stays, which is no success.
func TestUninstallReportsAWebhooksNotFound(t *testing.T) {
	t.Parallel()
	webhook := httptest.NewTLSServer(http.HandlerFunc(denyWithNotFound))
	t.Cleanup(webhook.Close)
	config := start(t, &envtest.Environment{})
	options := envtest.CRDInstallOptions{Paths: []string{folder(t, map[string]string{"widgets.yaml": widgetCRD})}, MaxTime: timeout}

	expect.ErrorIs(t, "a CRD that does not exist", envtest.UninstallCRDs(config, options), nil)

	_, err := envtest.InstallCRDs(config, options)
	harness.Must(t, err)
	c := clientset(t, config).AdmissionregistrationV1()
	_, err = c.ValidatingWebhookConfigurations().Create(t.Context(), webhookForCRDDeletions(webhook), metav1.CreateOptions{})
	harness.Must(t, err)
	eventually(t, "the API server calls the webhook", func() error {
		const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com"
		err := c.RESTClient().Delete().AbsPath(path).Param("dryRun", metav1.DryRunAll).Do(t.Context()).Error()
		if !apierrors.IsNotFound(err) {
			return fmt.Errorf("got %v from a dry run, want NotFound", err)
		}
		return nil
	})

	says(t, envtest.UninstallCRDs(config, options), "widgets.example.com", "no backup found")
}

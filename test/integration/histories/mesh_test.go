// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"context"
	"encoding/pem"
	"net/http/httptest"
	"testing"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// meshWebhook is called for each new Pod. injectSidecars adds its address.
const meshWebhook = `
metadata: {name: mesh}
webhooks:
- name: mesh.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  rules:
  - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`

// injectSidecars runs a mutating webhook until the test ends. It adds a container to each new Pod,
// as a service mesh does, so that a stored Pod never equals its manifest.
func injectSidecars(t *testing.T) {
	sidecar := webhook.JSONPatchOp{
		Operation: "add",
		Path:      "/spec/containers/-",
		Value:     jsonObject{"name": "mesh", "image": "mesh:1"},
	}
	inject := func(context.Context, admission.Request) admission.Response {
		return admission.Patched("", sidecar)
	}
	server := httptest.NewTLSServer(&admission.Webhook{Handler: admission.HandlerFunc(inject)})
	t.Cleanup(server.Close)

	var config registrationv1.MutatingWebhookConfiguration
	harness.Must(t, yaml.Unmarshal([]byte(meshWebhook), &config))
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	config.Webhooks[0].ClientConfig = registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: ca}
	harness.Must(t, live.Create(t.Context(), &config))
	t.Cleanup(func() { harness.Must(t, live.Delete(context.Background(), &config)) })

	// A new webhook configuration takes effect after a short delay.
	harness.Within(t, harness.Timeout, "the webhook is called", func() bool {
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web:1"}}}}
		pod.Namespace, pod.Name = "default", "probe"
		return live.Create(t.Context(), pod, client.DryRunAll) == nil && len(pod.Spec.Containers) == 2
	})
}

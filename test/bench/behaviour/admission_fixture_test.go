// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// pipeline is the custom resource that the admission cases send through webhooks. Paused and Retry
// lack omitempty on purpose: they are encoded even if a request omits them.
type pipeline struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Owner   string           `json:"owner,omitempty"`
		Paused  bool             `json:"paused"`
		Timeout *metav1.Duration `json:"timeout,omitempty"`
		Retry   struct {
			Limit int `json:"limit,omitempty"`
		} `json:"retry"`
		Steps []pipelineStep `json:"steps,omitempty"`
	} `json:"spec"`
}

func (p *pipeline) DeepCopyObject() runtime.Object {
	c := *p
	p.DeepCopyInto(&c.ObjectMeta)
	c.Spec.Timeout, c.Spec.Steps = p.Spec.Timeout.DeepCopy(), slices.Clone(p.Spec.Steps)
	return &c
}

// pipelineStep knows only some fields of a step. The schema allows any.
type pipelineStep struct {
	Name  string `json:"name,omitempty"`
	Uses  string `json:"uses"`
	Depth int    `json:"depth,omitempty"`
}

// nullStepsPipeline is a pipeline whose Go type encodes missing steps as null.
type nullStepsPipeline struct {
	metav1.TypeMeta `json:",inline"`
	Spec            struct {
		Owner string         `json:"owner"`
		Steps []pipelineStep `json:"steps"`
	} `json:"spec"`
}

func (p *nullStepsPipeline) DeepCopyObject() runtime.Object {
	c := *p
	c.Spec.Steps = slices.Clone(p.Spec.Steps)
	return &c
}

// nullStepsDefaulter sets the owner of a nullStepsPipeline.
type nullStepsDefaulter struct{}

func (nullStepsDefaulter) Default(_ context.Context, p *nullStepsPipeline) error {
	p.Spec.Owner = "me"
	return nil
}

const pipelineSchema = `{"type": "object", "properties": {"spec": {
	"type": "object",
	"required": ["paused"],
	"properties": {
		"owner":   {"type": "string"},
		"paused":  {"type": "boolean"},
		"timeout": {"type": "string"},
		"retry":   {"type": "object", "properties": {"limit": {"type": "integer", "default": 3}}},
		"steps":   {"type": "array", "items": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}
	}
}}}`

// installPipelines creates the CRD with pipelineSchema, once for all cases.
var installPipelines = sync.OnceValue(func() error {
	definition := crd("pipelines", "Pipeline", "Namespaced")
	var openAPI map[string]any
	if err := json.Unmarshal([]byte(pipelineSchema), &openAPI); err != nil {
		return err
	}
	version := definition.Object["spec"].(map[string]any)["versions"].([]any)[0].(map[string]any)
	version["schema"] = map[string]any{"openAPIV3Schema": openAPI}
	return install(definition)
})

// pipelineDefaulterFunc is a function as a defaulter.
type pipelineDefaulterFunc func(*pipeline)

func (d pipelineDefaulterFunc) Default(_ context.Context, p *pipeline) error { d(p); return nil }

// pipelineDefaulter returns a mutating webhook that calls d.
func pipelineDefaulter(d pipelineDefaulterFunc, opts ...admission.DefaulterOption) *admission.Webhook {
	return admission.WithDefaulter(runtime.NewScheme(), admission.Defaulter[*pipeline](d), opts...)
}

// newPipeline returns a Pipeline named p. It is unstructured, so that exactly this spec is sent.
func newPipeline(t *testing.T, spec string) *unstructured.Unstructured {
	t.Helper()
	manifest := `{"apiVersion":"example.com/v1","kind":"Pipeline","metadata":{"name":"p"},"spec":` + spec + `}`
	obj := &unstructured.Unstructured{}
	must(t, obj.UnmarshalJSON([]byte(manifest)))
	return obj
}

// pipelinesWithWebhook returns a client for the pipelines of a new namespace, in which the API
// server calls hook for each write.
func pipelinesWithWebhook(t *testing.T, hook *admission.Webhook, policy registrationv1.FailurePolicyType) dynamic.ResourceInterface {
	t.Helper()
	must(t, installPipelines())
	ns := namespace(t)

	var called atomic.Bool
	hookHandler := standalone(t, hook)
	hookServer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		called.Store(true)
		hookHandler.ServeHTTP(w, r)
	}))
	t.Cleanup(hookServer.Close)
	registerPipelineWebhook(t, ns, hookServer, policy)

	dynamicClient, err := dynamic.NewForConfig(server)
	must(t, err)
	resource := schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "pipelines"}
	pipelines := dynamicClient.Resource(resource).Namespace(ns)

	// The registration takes effect after a delay. Send dry runs until one reaches the webhook.
	webhookIsActive := func() bool {
		probe := newPipeline(t, `{"steps":[{"uses":"probe"}]}`)
		_, _ = pipelines.Create(t.Context(), probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return called.Load()
	}
	if !within(timeout, webhookIsActive) {
		t.Fatal("the API server does not call the webhook")
	}
	return pipelines
}

// registerPipelineWebhook makes hookServer the mutating webhook for ns until the case ends.
func registerPipelineWebhook(t *testing.T, ns string, hookServer *httptest.Server, policy registrationv1.FailurePolicyType) {
	t.Helper()
	caBundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: hookServer.Certificate().Raw})
	configurations := truth.AdmissionregistrationV1().MutatingWebhookConfigurations()
	_, err := configurations.Create(t.Context(), &registrationv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: ns},
		Webhooks: []registrationv1.MutatingWebhook{{
			Name:              "pipelines.example.com",
			ClientConfig:      registrationv1.WebhookClientConfig{URL: &hookServer.URL, CABundle: caBundle},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: ns}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.OperationAll},
				Rule: registrationv1.Rule{
					APIGroups: []string{"example.com"}, APIVersions: []string{"v1"}, Resources: []string{"pipelines"},
				},
			}},
			SideEffects:             new(registrationv1.SideEffectClassNone),
			FailurePolicy:           &policy,
			TimeoutSeconds:          new(int32(30)),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}, metav1.CreateOptions{})
	must(t, err)
	t.Cleanup(func() { must(t, configurations.Delete(context.Background(), ns, metav1.DeleteOptions{})) })
}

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
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// pipeline is a custom resource whose Go type is older than its schema, and encodes some empty fields.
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

type pipelineStep struct {
	Name  string `json:"name,omitempty"`
	Uses  string `json:"uses"`
	Depth int    `json:"depth,omitempty"`
}

func (p *pipeline) DeepCopyObject() runtime.Object {
	c := *p
	p.DeepCopyInto(&c.ObjectMeta)
	c.Spec.Timeout, c.Spec.Steps = p.Spec.Timeout.DeepCopy(), slices.Clone(p.Spec.Steps)
	return &c
}

// barePipeline is a pipeline whose Go type encodes missing steps as null.
type barePipeline struct {
	metav1.TypeMeta `json:",inline"`
	Spec            struct {
		Owner string         `json:"owner"`
		Steps []pipelineStep `json:"steps"`
	} `json:"spec"`
}

func (p *barePipeline) DeepCopyObject() runtime.Object {
	c := *p
	c.Spec.Steps = slices.Clone(p.Spec.Steps)
	return &c
}

// bareOwner is a defaulter that sets the owner.
type bareOwner struct{}

func (bareOwner) Default(_ context.Context, p *barePipeline) error { p.Spec.Owner = "me"; return nil }

const pipelineSchema = `{"type":"object","properties":{"spec":{"type":"object","required":["paused"],"properties":{
	"owner":{"type":"string"}, "paused":{"type":"boolean"}, "timeout":{"type":"string"},
	"retry":{"type":"object","properties":{"limit":{"type":"integer","default":3}}},
	"steps":{"type":"array","items":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}}}}`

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

// pipelineDefaults is a function as a defaulter.
type pipelineDefaults func(*pipeline)

func (d pipelineDefaults) Default(_ context.Context, p *pipeline) error { d(p); return nil }

func pipelineDefaulter(d pipelineDefaults, opts ...admission.DefaulterOption) *admission.Webhook {
	return admission.WithDefaulter(runtime.NewScheme(), admission.Defaulter[*pipeline](d), opts...)
}

func pipelineWith(t *testing.T, spec string) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	must(t, u.UnmarshalJSON([]byte(`{"apiVersion":"example.com/v1","kind":"Pipeline","metadata":{"name":"p"},"spec":`+spec+`}`)))
	return u
}

// pipelinesThrough returns a client for the pipelines of a new namespace, in which the API server calls hook for each write.
func pipelinesThrough(t *testing.T, hook *admission.Webhook, policy registrationv1.FailurePolicyType) dynamic.ResourceInterface {
	t.Helper()
	must(t, installPipelines())
	ns, handler := namespace(t), standalone(t, hook)
	var called atomic.Bool
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		called.Store(true)
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	configurations := truth.AdmissionregistrationV1().MutatingWebhookConfigurations()
	_, err := configurations.Create(t.Context(), &registrationv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: ns},
		Webhooks: []registrationv1.MutatingWebhook{{
			Name:              "pipelines.example.com",
			ClientConfig:      registrationv1.WebhookClientConfig{URL: &s.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: ns}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.OperationAll},
				Rule:       registrationv1.Rule{APIGroups: []string{"example.com"}, APIVersions: []string{"v1"}, Resources: []string{"pipelines"}},
			}},
			SideEffects: new(registrationv1.SideEffectClassNone), FailurePolicy: &policy, TimeoutSeconds: new(int32(30)), AdmissionReviewVersions: []string{"v1"},
		}},
	}, metav1.CreateOptions{})
	must(t, err)
	t.Cleanup(func() { must(t, configurations.Delete(context.Background(), ns, metav1.DeleteOptions{})) })
	d, err := dynamic.NewForConfig(server)
	must(t, err)
	pipelines := d.Resource(schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "pipelines"}).Namespace(ns)
	if !within(timeout, func() bool {
		_, _ = pipelines.Create(t.Context(), pipelineWith(t, `{"steps":[{"uses":"probe"}]}`), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return called.Load()
	}) {
		t.Fatal("the API server does not call the webhook")
	}
	return pipelines
}

// notePipeline records the result of a write, without the metadata that the server sets.
func notePipeline(t *testing.T, o *outcome, what string, p *unstructured.Unstructured, err error) {
	t.Helper()
	if err != nil {
		o.note(what, err)
		return
	}
	p = p.DeepCopy()
	for _, name := range []string{"namespace", "uid", "resourceVersion", "creationTimestamp", "managedFields"} {
		unstructured.RemoveNestedField(p.Object, "metadata", name)
	}
	text, err := json.Marshal(p.Object)
	must(t, err)
	o.note(what, string(text))
}

// admissionCases send writes through the API server, which judges the responses of the webhook.
func admissionCases() []testCase {
	through := func(name, why, spec string, hook *admission.Webhook) testCase {
		return hooked("through the server: "+name, why, func(t *testing.T, o *outcome) {
			pipelines := pipelinesThrough(t, hook, registrationv1.Fail)
			p, err := pipelines.Create(t.Context(), pipelineWith(t, spec), metav1.CreateOptions{})
			if notePipeline(t, o, "create", p, err); err != nil {
				return
			}
			p, err = pipelines.Update(t.Context(), p, metav1.UpdateOptions{})
			notePipeline(t, o, "update", p, err)
			o.note("delete", pipelines.Delete(t.Context(), "p", metav1.DeleteOptions{}))
		})
	}
	unchanged := handled(func(_ context.Context, req admission.Request) admission.Response {
		return admission.PatchResponseFromRaw(req.Object.Raw, req.Object.Raw)
	})
	owner := func(p *pipeline) { p.Spec.Owner = "me" }
	const complete = `{"paused":false,"retry":{"limit":1}`
	return []testCase{
		through("an empty diff", "", complete+"}", unchanged),
		through("a defaulter that removes unknown fields has nothing to do", "", complete+"}",
			pipelineDefaulter(func(*pipeline) {}, admission.DefaulterRemoveUnknownOrOmitableFields)),
		through("a required bool is omitted", "", `{"retry":{"limit":1}}`, pipelineDefaulter(owner)),
		through("a struct with a default inside is omitted", "", `{"paused":true}`, pipelineDefaulter(owner)),
		through("a list without omitempty is omitted", "a defaulter adds no null for a field that the request omits", complete+"}",
			admission.WithDefaulter(runtime.NewScheme(), admission.Defaulter[*barePipeline](bareOwner{}))),
		through("the spelling of an untouched value", "values that a defaulter does not change keep their spelling", `{"timeout":"1h"}`, pipelineDefaulter(owner)),
		through("an unknown field of a changed item, with one appended", "", complete+`,"steps":[{"uses":"clone","newer":true}]}`, pipelineDefaulter(func(p *pipeline) {
			p.Spec.Steps = append(p.Spec.Steps[:1], pipelineStep{Uses: "test"})
			p.Spec.Steps[0].Depth = 1
		})),
		through("an unknown field of an item that gets a name", "", complete+`,"steps":[{"uses":"clone","newer":true}]}`,
			pipelineDefaulter(func(p *pipeline) { p.Spec.Steps[0].Name = "first" })),
		through("an unknown field of an item that moves", "unknown fields stay with their list item", complete+`,"steps":[{"uses":"clone","newer":true}]}`,
			pipelineDefaulter(func(p *pipeline) {
				if len(p.Spec.Steps) == 1 {
					p.Spec.Steps = slices.Insert(p.Spec.Steps, 0, pipelineStep{Uses: "login"})
				}
			})),
		hooked("through the server: a review that is too deep", "is denied, also under failurePolicy: Ignore", func(t *testing.T, o *outcome) {
			pipelines := pipelinesThrough(t, handled(func(context.Context, admission.Request) admission.Response { return admission.Denied("no") }), registrationv1.Ignore)
			deep := pipelineWith(t, complete+`,"steps":[{"a":`+strings.Repeat("[", 9995)+strings.Repeat("]", 9995)+`}]}`)
			_, err := pipelines.Create(t.Context(), deep, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			o.note("denied", err != nil && strings.Contains(err.Error(), "denied the request"))
		}),
		hooked("request: a review with only a kind", "", func(t *testing.T, o *outcome) {
			body := strings.Replace(string(review(admissionv1.Create, aConfigMap, "")), `"apiVersion":"admission.k8s.io/v1",`, "", 1)
			noteResponse(o, answered(t, unchanged, []byte(body)))
		}),
	}
}

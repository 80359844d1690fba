// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// admit has the server call a webhook for an operation on a resource in the namespace. The server learns of it a moment later.
func (f *fixture) admit(operation, resource string, handle func(admission.Request) admission.Response) {
	const configuration = `{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: NS},
		webhooks: [{name: test.example.com, admissionReviewVersions: [v1], sideEffects: None, timeoutSeconds: 30,
			namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NS}}, clientConfig: {url: "URL"},
			rules: [{operations: [OPERATION], apiGroups: [""], apiVersions: [v1], resources: [RESOURCE]}]}]}`
	handler := func(_ context.Context, r admission.Request) admission.Response { return handle(r) }
	server := httptest.NewTLSServer(&admission.Webhook{Handler: admission.HandlerFunc(handler)})
	f.Cleanup(server.Close)
	obj := f.object(configuration, "URL", server.URL, "OPERATION", operation, "RESOURCE", resource)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	clientConfig := obj.Object["webhooks"].([]any)[0].(map[string]any)["clientConfig"].(map[string]any)
	clientConfig["caBundle"] = base64.StdEncoding.EncodeToString(ca)
	f.must(live.Create(f.Context(), obj))
	f.Cleanup(func() { f.must(live.Delete(context.Background(), obj)) })
}

// inject has a webhook add a field to each new object like the one in a YAML text.
func (f *fixture) inject(resource, text, path, value string) {
	f.admit("CREATE", resource, func(admission.Request) admission.Response {
		return admission.Patched("", webhook.JSONPatchOp{Operation: "add", Path: path, Value: json.RawMessage(value)},
			webhook.JSONPatchOp{Operation: "add", Path: "/metadata/generateName", Value: "injected"})
	})
	f.eventually(func() string {
		probe := f.object(text)
		if err := live.Create(f.Context(), probe, client.DryRunAll); err != nil {
			return err.Error()
		}
		return probe.GetGenerateName()
	}, "injected")
}

func TestPodWithAnInjectedContainerIsReplaced(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:1", args: [old]}]}}`
	const sidecar = `{"name":"mesh","image":"mesh:1"}`
	for name, added := range map[string][2]string{
		"sidecar":        {"/spec/containers/-", sidecar},
		"init container": {"/spec/initContainers", "[" + sidecar + "]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.inject("pods", pod, added[0], added[1])
			set, old, changed := setOf(&corev1.PodList{}), f.object(pod), f.object(pod, "old", "new")
			f.must(set.Apply(t.Context(), live, f.site, keep.With(old, keep.Replace)))
			f.must(set.Apply(t.Context(), live, f.site, keep.With(changed, keep.Replace)))
			if changed.GetUID() == old.GetUID() {
				f.Fatalf("the child still has the UID %s, want a new object", old.GetUID())
			}
			f.wantText(f.field(changed, "spec"), `"args":["new"]`)
		})
	}
}

func TestChildWithAnImmutableLabelIsReplaced(t *testing.T) {
	f := newFixture(t)
	f.admit("UPDATE", "secrets", func(r admission.Request) admission.Response {
		var before, after metav1.PartialObjectMetadata
		if json.Unmarshal(r.OldObject.Raw, &before) != nil || json.Unmarshal(r.Object.Raw, &after) != nil {
			return admission.Denied("malformed")
		}
		if before.Labels["zone"] == after.Labels["zone"] {
			return admission.Allowed("")
		}
		immutable := field.ErrorList{field.Forbidden(field.NewPath("metadata", "labels"), "the zone is immutable")}
		response := admission.Denied("")
		response.Result = &apierrors.NewInvalid(schema.GroupKind{Kind: "Secret"}, r.Name, immutable).ErrStatus
		return response
	})
	old, moved := f.object(secretYAML, "login", "login, labels: {zone: a}"), f.object(secretYAML, "login", "login, labels: {zone: b}")
	f.must(f.apply(keep.With(old, keep.Replace)))
	f.eventually(func() string {
		if err := live.Update(t.Context(), moved.DeepCopy(), client.DryRunAll); !apierrors.IsInvalid(err) {
			return fmt.Sprint(err)
		}
		return "the error Invalid"
	}, "the error Invalid")
	f.must(f.apply(keep.With(moved, keep.Replace)))
	f.equal(moved.GetLabels()["zone"], "b")
}

// An earlier release has applied the ordinary Service, and stored its hash. The server has left it headless.
func TestServiceThatStayedHeadlessIsReplaced(t *testing.T) {
	f := newFixture(t)
	applied := f.object(serviceYAML)
	f.must(f.apply(keep.With(applied, keep.Replace)))
	headless := f.object(serviceYAML, "selector", "clusterIP: None, selector")
	f.must(f.apply(keep.With(headless, keep.Replace)))
	f.patch(headless, `{"metadata":{"annotations":`+f.field(applied, "metadata.annotations")+`}}`)

	ordinary := f.object(serviceYAML)
	f.must(f.apply(keep.With(ordinary, keep.Replace)))
	f.wantText(f.field(ordinary, "spec.clusterIP"), ".")
	f.must(f.apply(keep.With(f.object(serviceYAML), keep.Replace)))
	f.wantUnchanged(ordinary)
}

func TestServiceThatAWebhookMakesHeadlessIsNotReplaced(t *testing.T) {
	f := newFixture(t)
	f.inject("services", serviceYAML, "/spec/clusterIP", `"None"`)
	service := f.object(serviceYAML)
	f.must(f.apply(keep.With(service, keep.Replace)))
	f.wantStalled(f.apply(keep.With(f.object(serviceYAML), keep.Replace)), "Refused", "use the rule Once")
	f.wantUnchanged(service)
}

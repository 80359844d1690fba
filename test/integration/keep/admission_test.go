// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// These tests are about children that an admission webhook or policy changes or rejects.

// If a webhook changes a Pod only at its creation, the next ordinary Apply tries to undo that
// change. The rule keep.Once prevents this, and the error recommends it.
func TestPodThatAdmissionChangesAtItsCreation(t *testing.T) {
	const probePath = "spec.containers.0.readinessProbe"
	pod := podYAML.with(probePath, "{httpGet: {path: /ready, port: 80}}")
	tests := map[string]struct {
		mutation    patchOp
		wantRefused bool // because the field is immutable
	}{
		"path of the probe": {
			mutation:    addField(probePath, "{httpGet: {path: /mesh/ready, port: 15020}}"),
			wantRefused: true,
		},
		"type of the probe": {mutation: addField(probePath, "{exec: {command: [check]}}"), wantRefused: true},
		"image":             {mutation: addField("spec.containers.0.image", "mirror/web:1")},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.mutateOnCreate("pods", pod, test.mutation)
			created := f.object(pod)
			f.must(f.applyPod(keep.With(created, keep.Once)))

			f.must(f.applyPod(keep.With(f.object(pod), keep.Once)))
			f.wantUnchanged(created)

			withoutOnce := f.object(pod)
			err := f.applyPod(withoutOnce)
			if test.wantRefused {
				f.wantStalled(err, "Refused", "the rule keep.Once")
				f.wantUnchanged(created)
			} else {
				// Apply cannot tell the webhook's change from a user's edit, so it undoes it.
				f.must(err)
				expect.Contains(t, "containers", f.fieldJSON(withoutOnce, "spec.containers"), `"image":"web:1"`)
			}
		})
	}
}

// The error for a Job whose image admission has rewritten recommends keep.Once too.
func TestRejectedJobNamesOnce(t *testing.T) {
	f := newFixture(t)
	rewrittenJob := jobYAML.with(firstContainer+".image", "mirror/migrate:1")
	f.mustApplyChild(rewrittenJob)

	err := f.applyChild(jobYAML)

	f.wantStalled(err, "Refused", "the rule keep.Once")
}

// Admission would rewrite each replacement again, so replacing such a child would never end.
func TestChildThatAdmissionRewritesIsNotReplaced(t *testing.T) {
	f := newFixture(t)
	rewritingClient := f.interceptedClient(interceptor.Funcs{
		Patch: func(
			ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption,
		) error {
			data, err := patch.Data(obj)
			f.must(err)
			rewritten := strings.Replace(string(data), "migrate:1", "mirror/migrate:1", 1)
			return c.Patch(ctx, obj, client.RawPatch(patch.Type(), []byte(rewritten)), opts...)
		},
	})
	job := f.object(jobYAML)
	f.must(defaultSet.Apply(t.Context(), rewritingClient, f.site, keep.With(job, keep.Replace)))

	err := f.applyChild(jobYAML, keep.Replace)
	f.wantStalled(err, "Refused", "use the rule Once")

	f.mustApplyChild(jobYAML, keep.Once)
	f.wantUnchanged(job)
}

func TestServiceThatAWebhookMakesHeadlessIsNotReplaced(t *testing.T) {
	f := newFixture(t)
	f.mutateOnCreate("services", serviceYAML, addField("spec.clusterIP", "None"))
	service := f.mustApplyChild(serviceYAML, keep.Replace)

	err := f.applyChild(serviceYAML, keep.Replace)

	f.wantStalled(err, "Refused", "use the rule Once")
	f.wantUnchanged(service)
}

// An injected container must not prevent a replacement when the operator changes an immutable
// field.
func TestPodWithAnInjectedContainerIsReplaced(t *testing.T) {
	oldYAML := podYAML.with("spec.containers.0.args", "[old]")
	newYAML := podYAML.with("spec.containers.0.args", "[new]")
	injections := map[string]patchOp{
		"sidecar":        addField("spec.containers.-", `{name: mesh, image: "mesh:1"}`),
		"init container": addField("spec.initContainers", `[{name: mesh, image: "mesh:1"}]`),
	}
	for name, injection := range injections {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.mutateOnCreate("pods", oldYAML, injection)
			oldPod, newPod := f.object(oldYAML), f.object(newYAML)
			f.must(f.applyPod(keep.With(oldPod, keep.Replace)))

			f.must(f.applyPod(keep.With(newPod, keep.Replace)))

			if newPod.GetUID() == oldPod.GetUID() {
				t.Fatalf("the Pod still has the UID %s, want a new object", oldPod.GetUID())
			}
			expect.Contains(t, "spec", f.fieldJSON(newPod, "spec"), `"args":["new"]`)
		})
	}
}

// keep.Replace also works for a field that only a webhook makes immutable.
func TestChildWithAnImmutableLabelIsReplaced(t *testing.T) {
	f := newFixture(t)
	f.installWebhook("UPDATE", "secrets", denyZoneChange)
	inZoneA := secretYAML.with("metadata.labels", "{zone: a}")
	inZoneB := secretYAML.with("metadata.labels", "{zone: b}")
	f.mustApplyChild(inZoneA, keep.Replace)
	f.waitUntilTrue("the webhook rejects a change of the zone", func() bool {
		return apierrors.IsInvalid(liveClient.Update(t.Context(), f.object(inZoneB), client.DryRunAll))
	})

	moved := f.mustApplyChild(inZoneB, keep.Replace)

	expect.Equal(t, "zone", moved.GetLabels()["zone"], "b")
}

// denyZoneChange rejects a change of the label "zone", with an error that names the field.
func denyZoneChange(_ context.Context, req admission.Request) admission.Response {
	var before, after metav1.PartialObjectMetadata
	err := errors.Join(json.Unmarshal(req.OldObject.Raw, &before), json.Unmarshal(req.Object.Raw, &after))
	if err != nil {
		return admission.Denied("malformed")
	}
	if before.Labels["zone"] == after.Labels["zone"] {
		return admission.Allowed("")
	}

	cause := field.Forbidden(field.NewPath("metadata", "labels"), "the zone is immutable")
	invalidErr := apierrors.NewInvalid(schema.GroupKind{Kind: "Secret"}, req.Name, field.ErrorList{cause})
	response := admission.Denied("")
	response.Result = &invalidErr.ErrStatus
	return response
}

// This policy admits only ConfigMaps with the text "good".
const (
	goodTextPolicyYAML manifest = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: $NAMESPACE}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NAMESPACE}}
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}
  validations: [{expression: "object.data['index.html'] == 'good'"}]`

	goodTextBindingYAML manifest = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: $NAMESPACE}
spec: {policyName: $NAMESPACE, validationActions: [Deny]}`
)

// While a child violates a policy, the server rejects even patches of its metadata. Apply must
// still be able to correct the child, drop its old fields, and retain it.
func TestOldChildViolatesAPolicy(t *testing.T) {
	harness.NeedKubernetes(t, 30, "ValidatingAdmissionPolicy")
	f := newFixture(t)
	for _, name := range []string{"plain", "retained"} {
		old := f.configMap(name, "bad")
		old.Data["old"] = "x"
		f.createAsEarlierRelease(old)
	}
	f.create(f.object(goodTextPolicyYAML))
	f.create(f.object(goodTextBindingYAML))
	f.waitUntilCreateIsRejected(f.configMap("probe", "bad"))

	plain, retained := f.configMap("plain", "good"), f.configMap("retained", "good")
	f.must(f.applyChildren(plain, keep.With(retained, keep.Retain)))

	wantData := map[string]string{"index.html": "good"}
	expect.Equal(t, "data of the plain child", plain.Data, wantData)
	expect.Equal(t, "data of the retained child", retained.Data, wantData)
	f.wantNoOwners(retained)

	// A rejection by a policy is no reason to replace a child.
	err := f.applyChildren(keep.With(f.configMap("plain", "bad"), keep.Replace))
	f.wantStalled(err, "Refused", "denied request")
	f.wantUnchanged(plain)
}

// applyPod applies pod as the Site's child.
func (f *fixture) applyPod(pod client.Object) error {
	return childSet(&corev1.PodList{}).Apply(f.Context(), liveClient, f.site, pod)
}

const webhookConfigurationYAML manifest = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: $NAMESPACE}
webhooks:
- name: test.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NAMESPACE}}
  clientConfig: {}
  rules: [{apiGroups: ["*"], apiVersions: [v1]}]`

// installWebhook serves a mutating webhook for one operation on a resource in the test's namespace.
// The API server starts to call it a moment later. Don't edit its configuration, because the server
// can miss an update that closely follows the creation.
func (f *fixture) installWebhook(operation, resource string, handler admission.HandlerFunc) {
	f.installWebhookServer(operation, resource, &admission.Webhook{Handler: handler})
}

// installWebhookServer is installWebhook for a handler that need not follow the protocol.
func (f *fixture) installWebhookServer(operation, resource string, handler http.Handler) {
	server := httptest.NewTLSServer(handler)
	f.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})

	configuration := f.object(webhookConfigurationYAML.
		with("webhooks.0.clientConfig.url", server.URL).
		with("webhooks.0.clientConfig.caBundle", base64.StdEncoding.EncodeToString(ca)).
		with("webhooks.0.rules.0.operations", "["+operation+"]").
		with("webhooks.0.rules.0.resources", "["+resource+"]"))
	f.create(configuration)
	f.Cleanup(func() { f.must(liveClient.Delete(context.Background(), configuration)) })
}

// mutateOnCreate installs a webhook that patches each new object of a resource. It returns when a
// dry run with sample shows that the webhook is active.
func (f *fixture) mutateOnCreate(resource string, sample manifest, mutation patchOp) {
	const marker = "injected" // goes into generateName, which has no effect on a named object
	f.installWebhook("CREATE", resource, func(context.Context, admission.Request) admission.Response {
		return admission.Patched("",
			webhook.JSONPatchOp{Operation: mutation.Op, Path: mutation.Path, Value: mutation.Value},
			webhook.JSONPatchOp{Operation: "add", Path: "/metadata/generateName", Value: marker})
	})

	f.waitUntil("the webhook is active", func() error {
		probe := f.object(sample)
		if err := liveClient.Create(f.Context(), probe, client.DryRunAll); err != nil {
			return err
		}
		if got := probe.GetGenerateName(); got != marker {
			return fmt.Errorf("got the generateName %q, want %q", got, marker)
		}
		return nil
	})
}

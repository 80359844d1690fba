// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// admissionCases cover mutating webhooks. Most write a custom resource, Pipeline, through a real
// API server, which calls the webhook, applies its patch and validates the result.
func admissionCases() []testCase {
	return inArea("webhook", []testCase{
		{name: "through the server: an empty diff", run: emptyPatchIsAccepted},
		{name: "through the server: a defaulter that removes unknown fields has nothing to do", run: idlePruningDefaulter},
		{name: "through the server: a required bool is omitted", run: omittedBoolIsAdded},
		{name: "through the server: a struct with a default inside is omitted", run: omittedStructIsAdded},
		{name: "through the server: a list without omitempty is omitted", run: omittedListBecomesNull,
			why: "a defaulter adds no null for a field that the request omits"},
		{name: "through the server: the spelling of an untouched value", run: untouchedDuration,
			why: "values that a defaulter does not change keep their spelling"},
		{name: "through the server: an unknown field of a changed item, with one appended", run: unknownFieldInGrowingList},
		{name: "through the server: an unknown field of an item that gets a name", run: unknownFieldInNamedItem},
		{name: "through the server: an unknown field of an item that moves", run: unknownFieldInMovedItem,
			why: "unknown fields stay with their list item"},
		{name: "through the server: a review that is too large", run: undecodableReview,
			why: "is denied, also under failurePolicy: Ignore"},
		{name: "a deeply nested object", run: deeplyNestedObject,
			why: "an object with more than 256 levels"},
		{name: "request: a review with only a kind", run: reviewWithoutAPIVersion},
	})
}

// emptyPatchIsAccepted checks that the server accepts a response without changes.
func emptyPatchIsAccepted(t *testing.T, o *outcome) {
	const spec = `{"paused":false,"retry":{"limit":1}}`
	expectAdmission(t, o, admissionTest{hook: noChangeWebhook(), spec: spec, want: storedSpec(spec)})
}

// idlePruningDefaulter checks the same for a defaulter that would remove unknown fields.
func idlePruningDefaulter(t *testing.T, o *outcome) {
	const spec = `{"paused":false,"retry":{"limit":1}}`
	hook := pipelineDefaulter(func(*pipeline) {}, admission.DefaulterRemoveUnknownOrOmitableFields)
	expectAdmission(t, o, admissionTest{hook: hook, spec: spec, want: storedSpec(spec)})
}

// omittedBoolIsAdded checks that the patch adds the zero value of paused, which the schema
// requires.
func omittedBoolIsAdded(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(setOwner),
		spec: `{"retry":{"limit":1}}`,
		want: storedSpec(`{"owner":"me","paused":false,"retry":{"limit":1}}`),
	})
}

// omittedStructIsAdded checks that the patch adds an empty retry, so that the schema's default of 3
// applies.
func omittedStructIsAdded(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(setOwner),
		spec: `{"paused":true}`,
		want: storedSpec(`{"owner":"me","paused":true,"retry":{"limit":3}}`),
	})
}

// omittedListBecomesNull checks whether the patch adds "steps": null, which the server rejects.
func omittedListBecomesNull(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: admission.WithDefaulter[*nullStepsPipeline](runtime.NewScheme(), nullStepsDefaulter{}),
		spec: `{"paused":false,"retry":{"limit":1}}`,
		want: perLibrary{
			upstream: "Invalid",
			wherry:   storedSpec(`{"owner":"me","paused":false,"retry":{"limit":1}}`),
		},
	})
}

// untouchedDuration checks whether a value is reformatted although the defaulter has not changed
// it.
func untouchedDuration(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(setOwner),
		spec: `{"timeout":"1h"}`,
		want: perLibrary{upstream: containing{`"timeout":"1h0m0s"`}, wherry: containing{`"timeout":"1h"`}},
	})
}

// specWithUnknownField has a step with the field "newer", which the Go type lacks.
const specWithUnknownField = `{"paused":false,"retry":{"limit":1},"steps":[{"uses":"clone","newer":true}]}`

// unknownFieldInGrowingList checks that a changed step keeps its unknown field.
func unknownFieldInGrowingList(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(func(p *pipeline) {
			p.Spec.Steps = append(p.Spec.Steps[:1], pipelineStep{Uses: "test"})
			p.Spec.Steps[0].Depth = 1
		}),
		spec: specWithUnknownField,
		want: containing{`"steps":[{"depth":1,"newer":true,"uses":"clone"},{"uses":"test"}]`},
	})
}

// unknownFieldInNamedItem checks that a step is not taken for a new one when it gets a name.
func unknownFieldInNamedItem(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(func(p *pipeline) { p.Spec.Steps[0].Name = "first" }),
		spec: specWithUnknownField,
		want: containing{`"steps":[{"name":"first","newer":true,"uses":"clone"}]`},
	})
}

// unknownFieldInMovedItem checks which step has the unknown field after another is inserted in
// front.
func unknownFieldInMovedItem(t *testing.T, o *outcome) {
	expectAdmission(t, o, admissionTest{
		hook: pipelineDefaulter(func(p *pipeline) {
			if len(p.Spec.Steps) == 1 {
				p.Spec.Steps = slices.Insert(p.Spec.Steps, 0, pipelineStep{Uses: "login"})
			}
		}),
		spec: specWithUnknownField,
		want: perLibrary{
			upstream: containing{`"steps":[{"newer":true,"uses":"login"},{"uses":"clone"}]`},
			wherry:   containing{`"steps":[{"uses":"login"},{"newer":true,"uses":"clone"}]`},
		},
	})
}

// undecodableReview checks whether a review that cannot be decoded is denied, or counts as a
// failure of the webhook, which this policy ignores.
func undecodableReview(t *testing.T, o *outcome) {
	denyAll := handled(func(context.Context, admission.Request) admission.Response {
		return admission.Denied("no")
	})
	pipelines := pipelinesWithWebhook(t, denyAll, registrationv1.Ignore)
	// The server writes each "<" as six bytes, so the review exceeds 7 MiB although the request is
	// small enough. Create would escape them too, whereas a patch is sent as it is.
	large := `{"apiVersion":"example.com/v1","kind":"Pipeline","metadata":{"name":"p"},` +
		`"spec":{"paused":false,"retry":{"limit":1},"owner":"` + strings.Repeat("<", 1_300_000) + `"}}`
	options := metav1.PatchOptions{FieldManager: "test", DryRun: []string{metav1.DryRunAll}}

	_, err := pipelines.Patch(t.Context(), "p", types.ApplyPatchType, []byte(large), options)

	denied := strings.Contains(fmt.Sprint(err), "denied the request")
	o.expect(t, "denied", denied, perLibrary{upstream: false, wherry: true})
	o.expect(t, "admitted", err == nil, perLibrary{upstream: true, wherry: false})
}

// deeplyNestedObject checks whether a defaulter accepts an object with 300 levels.
func deeplyNestedObject(t *testing.T, o *outcome) {
	nested := strings.Repeat(`{"a":`, 300) + "1" + strings.Repeat("}", 300)
	body := review(admissionv1.Create, `{"apiVersion":"v1","kind":"ConfigMap","x":`+nested+"}", "")
	hook := admission.WithDefaulter(scheme.Scheme, defaults(func(*corev1.ConfigMap) error { return nil }))

	_, response := asked(standalone(t, hook), "application/json", body)

	allowed := bytes.Contains(response, []byte(`"allowed":true`))
	o.expect(t, "allowed", allowed, perLibrary{upstream: true, wherry: false})
}

// reviewWithoutAPIVersion checks that such a review is handled like any other.
func reviewWithoutAPIVersion(t *testing.T, o *outcome) {
	body := review(admissionv1.Create, aConfigMap, "")
	body = bytes.Replace(body, []byte(`"apiVersion":"admission.k8s.io/v1",`), nil, 1)

	response := answered(t, noChangeWebhook(), body)

	o.expect(t, "response", toJSON(t, response), `{"uid":"u","allowed":true,"status":{"metadata":{},"code":200}}`)
}

type admissionTest struct {
	hook *admission.Webhook
	spec string // what the client sends
	want any    // the stored object as JSON, or the kind of error
}

// expectAdmission creates a Pipeline through the webhook. If that succeeds, an update without
// changes must have the same result, and a delete must succeed.
func expectAdmission(t *testing.T, o *outcome, test admissionTest) {
	t.Helper()
	pipelines := pipelinesWithWebhook(t, test.hook, registrationv1.Fail)

	created, err := pipelines.Create(t.Context(), newPipeline(t, test.spec), metav1.CreateOptions{})
	if err != nil {
		o.expect(t, "create", err, test.want)
		return
	}
	o.expect(t, "create", stableJSON(t, created), test.want)

	updated, err := pipelines.Update(t.Context(), created, metav1.UpdateOptions{})
	must(t, err)
	o.expect(t, "update", stableJSON(t, updated), test.want)
	o.expect(t, "delete", pipelines.Delete(t.Context(), "p", metav1.DeleteOptions{}), "ok")
}

// stableJSON encodes obj without the metadata that varies between runs.
func stableJSON(t *testing.T, obj *unstructured.Unstructured) string {
	obj = obj.DeepCopy()
	for _, name := range []string{"namespace", "uid", "resourceVersion", "creationTimestamp", "managedFields"} {
		unstructured.RemoveNestedField(obj.Object, "metadata", name)
	}
	return toJSON(t, obj.Object)
}

func storedSpec(spec string) containing { return containing{`"spec":` + spec} }

func setOwner(p *pipeline) { p.Spec.Owner = "me" }

func noChangeWebhook() *admission.Webhook {
	return handled(func(_ context.Context, req admission.Request) admission.Response {
		return admission.PatchResponseFromRaw(req.Object.Raw, req.Object.Raw)
	})
}

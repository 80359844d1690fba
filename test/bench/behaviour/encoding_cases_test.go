// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/controller-runtime/pkg/webhook/authentication"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// detailCases cover the exact bytes of patches and webhook responses, which users' tests compare as
// strings.
func detailCases() []testCase {
	cases := inArea("client", []testCase{
		{name: "bytes of patches", run: patchBytes},
		{name: "a strategic patch that orders finalizers", run: reorderedFinalizers,
			why: "a strategic merge patch has the order of finalizers exactly if they have changed"},
	})
	return slices.Concat(cases, responseEncodingCases())
}

// patchBytes checks the order of keys and directives, the escaping, and the precision of integers.
func patchBytes(t *testing.T, o *outcome) {
	before := pod("ns", "a")
	before.Labels = map[string]string{"z": "1"}
	before.Finalizers = []string{"z", "y", "a"} // the patch must sort the deleted ones
	before.Spec.Volumes = []corev1.Volume{{Name: "z"}, {Name: "y"}, {Name: "a"}}

	after := pod("ns", "a")
	after.Labels = map[string]string{"a": "<1>"}
	after.Annotations = map[string]string{"b": "2"}
	after.Finalizers = []string{"a"}
	after.Spec.Volumes = []corev1.Volume{
		{Name: "a", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
	}
	after.Spec.ActiveDeadlineSeconds = new(int64(1<<53 + 1)) // a float64 would round this

	expectPatch := func(patch client.Patch, want string) {
		data, err := patch.Data(after)
		must(t, err)
		o.expect(t, string(patch.Type()), string(data), want)
	}
	expectPatch(client.MergeFrom(before),
		`{"metadata":{"annotations":{"b":"2"},"finalizers":["a"],"labels":{"a":"\u003c1\u003e","z":null}},`+
			`"spec":{"activeDeadlineSeconds":9007199254740993,"volumes":[{"emptyDir":{},"name":"a"}]}}`)
	expectPatch(client.StrategicMergeFrom(before),
		`{"metadata":{"$deleteFromPrimitiveList/finalizers":["y","z"],"$setElementOrder/finalizers":["a"],`+
			`"annotations":{"b":"2"},"labels":{"a":"\u003c1\u003e","z":null}},`+
			`"spec":{"$setElementOrder/volumes":[{"name":"a"}],"activeDeadlineSeconds":9007199254740993,`+
			`"volumes":[{"$retainKeys":["emptyDir","name"],"emptyDir":{},"name":"a"},`+
			`{"$patch":"delete","name":"y"},{"$patch":"delete","name":"z"}]}}`)
}

// reorderedFinalizers checks whether sorting the finalizers counts as a change.
func reorderedFinalizers(t *testing.T, o *outcome) {
	before, after := pod("ns", "a"), pod("ns", "a")
	before.Finalizers = []string{"b", "a"}
	after.Finalizers = []string{"a", "b"}

	data, err := client.StrategicMergeFrom(before).Data(after)
	must(t, err)

	o.expect(t, "patch", string(data), perLibrary{
		upstream: `{}`,
		wherry:   `{"metadata":{"$setElementOrder/finalizers":["a","b"]}}`,
	})
}

// responseEncodingCases check that each kind of webhook ends its JSON with a newline.
func responseEncodingCases() []testCase {
	return inArea("webhook", []testCase{
		{name: "bytes: admission", run: admissionResponseBytes},
		{name: "bytes: token review", run: tokenResponseBytes},
		{name: "bytes: conversion", run: conversionResponseBytes},
		{name: "bytes: conversion without a content type", run: missingContentType},
		{name: "bytes: conversion with another content type", run: wrongContentType,
			why: "invalid requests get status 400, 408, 413 or 415"},
	})
}

// expectJSONLine checks for status 200 and a JSON object that is followed by a newline.
func expectJSONLine(t *testing.T, o *outcome, status int, body []byte) {
	t.Helper()
	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "ends with a newline", bytes.HasSuffix(body, []byte("}\n")), true)
}

// admissionResponseBytes checks the response to an AdmissionReview.
func admissionResponseBytes(t *testing.T, o *outcome) {
	allowAll := handled(func(context.Context, admission.Request) admission.Response { return admission.Allowed("") })

	status, body := asked(allowAll, "application/json", review(admissionv1.Create, aConfigMap, ""))
	expectJSONLine(t, o, status, body)
}

// tokenResponseBytes checks the response to a TokenReview.
func tokenResponseBytes(t *testing.T, o *outcome) {
	respond := func(context.Context, authentication.Request) authentication.Response {
		return authentication.Response{}
	}
	hook := &authentication.Webhook{Handler: authentication.HandlerFunc(respond)}

	status, body := asked(hook, "application/json", []byte(`{"spec":{"token":"t"}}`))
	expectJSONLine(t, o, status, body)
}

// conversionResponseBytes checks the response to a ConversionReview.
func conversionResponseBytes(t *testing.T, o *outcome) {
	status, body := postEmptyConversion("application/json")
	expectJSONLine(t, o, status, body)
}

// missingContentType checks that a ConversionReview is taken for JSON by default.
func missingContentType(t *testing.T, o *outcome) {
	status, body := postEmptyConversion("")
	expectJSONLine(t, o, status, body)
}

// wrongContentType checks whether the conversion webhook looks at the content type.
func wrongContentType(t *testing.T, o *outcome) {
	status, body := postEmptyConversion("text/plain")

	o.expect(t, "status", status,
		perLibrary{upstream: http.StatusOK, wherry: http.StatusUnsupportedMediaType})
	o.expect(t, "ends with a newline", bytes.HasSuffix(body, []byte("}\n")),
		perLibrary{upstream: true, wherry: false})
}

func postEmptyConversion(contentType string) (status int, body []byte) {
	const review = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview",` +
		`"request":{"uid":"u","desiredAPIVersion":"example.com/v1"}}`
	hook := conversion.NewWebhookHandler(runtime.NewScheme(), conversion.NewRegistry())
	return asked(hook, contentType, []byte(review))
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"net/http"
	"reflect"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/webhook/admission"
)

// TestNoChangeHasNoPatchType compares whole responses, because the API server
// rejects a write if the response has a patch type but no patch.
func TestNoChangeHasNoPatchType(t *testing.T) {
	const object = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{},"spec":{"colour":"red","limits":{}}}`
	fromRaw := func(original, current string) admission.Handler {
		return answering(admission.PatchResponseFromRaw([]byte(original), []byte(current)))
	}
	unchanged := defaultWith[*Widget](func(context.Context, *Widget) error { return nil })
	want := &admissionv1.AdmissionResponse{UID: "u", Allowed: true, Result: &metav1.Status{Code: http.StatusOK}}
	for name, handler := range map[string]admission.Handler{
		"equal texts":      fromRaw(object, object),
		"equal documents":  fromRaw(`{"a":1,"b":2}`, `{"b":2, "a":1}`),
		"no objects":       fromRaw("", ""),
		"defaulter":        admission.WithDefaulter(widgets(), unchanged),
		"strict defaulter": admission.WithDefaulter(widgets(), unchanged, admission.DefaulterRemoveUnknownOrOmitableFields),
		"several":          admission.MultiMutatingHandler(fromRaw(object, object), fromRaw("", "")),
	} {
		got := ask(t, &admission.Webhook{Handler: handler}, admissionv1.AdmissionRequest{UID: "u", Operation: admissionv1.Create, Object: raw(object)})
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

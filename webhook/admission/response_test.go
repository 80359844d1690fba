// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"net/http"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// The API server rejects a write if the response has a patch type but no patch. So a mutating
// handler that changes nothing must set neither.
func TestNoChangeHasNoPatchType(t *testing.T) {
	const widgetJSON = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{},` +
		`"spec":{"colour":"red","limits":{}}}`
	scheme := widgets()
	noopDefaulter := defaultWith[*Widget](func(context.Context, *Widget) error { return nil })
	removeUnknown := admission.DefaulterRemoveUnknownOrOmitableFields

	handlers := map[string]admission.Handler{
		"identical JSON":   diffHandler(widgetJSON, widgetJSON),
		"reordered JSON":   diffHandler(`{"a":1,"b":2}`, `{"b":2, "a":1}`),
		"no objects":       diffHandler("", ""),
		"defaulter":        admission.WithDefaulter(scheme, noopDefaulter),
		"strict defaulter": admission.WithDefaulter(scheme, noopDefaulter, removeUnknown),
		"several handlers": admission.MultiMutatingHandler(diffHandler(widgetJSON, widgetJSON), diffHandler("", "")),
	}
	for name, handler := range handlers {
		t.Run(name, func(t *testing.T) {
			request := admissionv1.AdmissionRequest{UID: "u", Operation: admissionv1.Create, Object: raw(widgetJSON)}

			response := ask(t, &admission.Webhook{Handler: handler}, request)

			expect.Equal(t, "response", response, &admissionv1.AdmissionResponse{
				UID:       "u",
				Allowed:   true,
				Result:    &metav1.Status{Code: http.StatusOK},
				Patch:     nil,
				PatchType: nil,
			})
		})
	}
}

// diffHandler returns a handler that responds with the patch between two JSON documents.
func diffHandler(original, current string) admission.Handler {
	return answering(admission.PatchResponseFromRaw([]byte(original), []byte(current)))
}

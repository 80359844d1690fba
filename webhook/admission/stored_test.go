// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"net/http"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// These tests cover updates of objects that are already invalid in storage. They use noLatest, the
// example webhook for pods, which rejects images with the tag "latest".

// If a value in the stored object cannot be decoded, the denial says so. Otherwise the user would
// look for the mistake in a manifest that may be correct.
func TestErrorBlamesTheStoredObject(t *testing.T) {
	const (
		valid       = `{"apiVersion":"v1","kind":"Pod"}`
		badInt      = `{"apiVersion":"v1","kind":"Pod","spec":{"priority":"high"}}`
		badQuantity = `{"apiVersion":"v1","kind":"Pod","spec":{"overhead":{"cpu":"much"}}}`
		wrongKind   = `{"apiVersion":"v1","kind":"Node","spec":{"priority":"high"}}`
	)
	validator := admission.WithValidator[*corev1.Pod](nil, noLatest{})
	defaulter := admission.WithDefaulter[*corev1.Pod](nil, noLatest{})
	tests := map[string]struct {
		hook        *admission.Webhook
		stored      string
		sent        string // empty for a deletion
		subresource string
		wantBlamed  bool
	}{
		"correction":           {hook: validator, stored: badInt, sent: valid, wantBlamed: true},
		"corrected quantity":   {hook: validator, stored: badQuantity, sent: valid, wantBlamed: true},
		"corrected status":     {hook: validator, stored: badInt, sent: valid, subresource: "status", wantBlamed: true},
		"deletion":             {hook: validator, stored: badInt, wantBlamed: true},
		"inherited, validated": {hook: validator, stored: badInt, sent: badInt, wantBlamed: true},
		"inherited, defaulted": {hook: defaulter, stored: badInt, sent: badInt, wantBlamed: true},

		"new mistake":       {hook: validator, stored: valid, sent: badInt},
		"different mistake": {hook: defaulter, stored: badQuantity, sent: badInt},
		"wrong kind":        {hook: validator, stored: wrongKind, sent: wrongKind},
		"no stored object":  {hook: validator, sent: valid},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			request := admissionv1.AdmissionRequest{
				Operation:   admissionv1.Update,
				SubResource: tc.subresource,
				OldObject:   raw(tc.stored),
				Object:      raw(tc.sent),
			}
			if tc.sent == "" {
				request.Operation = admissionv1.Delete
			}

			response := tc.hook.Handle(t.Context(), admission.Request{AdmissionRequest: request})

			expect.Equal(t, "allowed", response.Allowed, false)
			expect.Equal(t, "code", response.Result.Code, http.StatusBadRequest)
			message := response.Result.Message
			if blamed := strings.HasPrefix(message, "the stored object"); blamed != tc.wantBlamed {
				t.Errorf("%q blames the stored object: got %t, want %t", message, blamed, tc.wantBlamed)
			}
		})
	}
}

// A pod that already breaks the rule must remain updatable, for example to remove its finalizers.
func TestExampleRejectsOnlyNewViolations(t *testing.T) {
	podWith := func(image string) *corev1.Pod {
		return &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: image}}}}
	}
	validator := noLatest{}

	_, err := validator.ValidateUpdate(t.Context(), podWith("app:latest"), podWith("app:latest"))
	expect.ErrorIs(t, "update that keeps a violation", err, nil)

	_, err = validator.ValidateUpdate(t.Context(), podWith("app:1"), podWith("app:latest"))
	if err == nil {
		t.Error("an update that adds a violation succeeded, want an error")
	}
}

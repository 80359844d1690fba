// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"net/http"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/webhook/admission"
)

func TestErrorBlamesTheStoredObject(t *testing.T) {
	const (
		good     = `{"apiVersion":"v1","kind":"Pod"}`
		bad      = `{"apiVersion":"v1","kind":"Pod","spec":{"priority":"high"}}`
		quantity = `{"apiVersion":"v1","kind":"Pod","spec":{"overhead":{"cpu":"much"}}}`
		foreign  = `{"apiVersion":"v1","kind":"Node","spec":{"priority":"high"}}`
	)
	validator, defaulter := admission.WithValidator[*corev1.Pod](nil, noLatest{}), admission.WithDefaulter[*corev1.Pod](nil, noLatest{})
	for _, c := range []struct {
		name, stored, sent, subresource string
		hook                            *admission.Webhook
		blamed                          bool
	}{
		{name: "correction", hook: validator, stored: bad, sent: good, blamed: true},
		{name: "correction of a quantity", hook: validator, stored: quantity, sent: good, blamed: true},
		{name: "correction of the status", hook: validator, stored: bad, sent: good, subresource: "status", blamed: true},
		{name: "deletion", hook: validator, stored: bad, blamed: true},
		{name: "other field, validated", hook: validator, stored: bad, sent: bad, blamed: true},
		{name: "other field, defaulted", hook: defaulter, stored: bad, sent: bad, blamed: true},
		{name: "new mistake", hook: validator, stored: good, sent: bad},
		{name: "another mistake", hook: defaulter, stored: quantity, sent: bad},
		{name: "other kind", hook: validator, stored: foreign, sent: foreign},
		{name: "no stored object", hook: validator, sent: good},
	} {
		req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Operation: admissionv1.Update, SubResource: c.subresource}}
		req.OldObject.Raw, req.Object.Raw = []byte(c.stored), []byte(c.sent)
		if c.sent == "" {
			req.Operation = admissionv1.Delete
		}

		got := c.hook.Handle(t.Context(), req)
		if got.Allowed || got.Result.Code != http.StatusBadRequest {
			t.Errorf("%s: got %v, want a denial with status 400", c.name, got.Result)
		}
		if blamed := strings.HasPrefix(got.Result.Message, "the stored object"); blamed != c.blamed {
			t.Errorf("%s: %q blames the stored object: got %v, want %v", c.name, got.Result.Message, blamed, c.blamed)
		}
	}
}

func TestExampleRejectsOnlyNewViolations(t *testing.T) {
	podWith := func(image string) *corev1.Pod {
		return &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: image}}}}
	}
	if _, err := (noLatest{}).ValidateUpdate(t.Context(), podWith("app:latest"), podWith("app:latest")); err != nil {
		t.Errorf("an old violation: got %v, want no error", err)
	}
	if _, err := (noLatest{}).ValidateUpdate(t.Context(), podWith("app:1"), podWith("app:latest")); err == nil {
		t.Error("a new violation: got no error")
	}
}

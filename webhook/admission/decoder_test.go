// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// TestTypeNotInScheme defaults a type that is not in the scheme.
func TestTypeNotInScheme(t *testing.T) {
	hook := admission.WithDefaulter(runtime.NewScheme(), defaultWith[*Widget](func(_ context.Context, w *Widget) error {
		w.Spec.Colour = "red"
		return nil
	}))
	answer := ask(t, hook, admissionv1.AdmissionRequest{
		Operation: admissionv1.Create, Object: raw(`{"apiVersion":"example.com/v1","kind":"Widget","metadata":{},"spec":{"colour":"blue","limits":{}}}`),
	})
	if want := `[{"op":"replace","path":"/spec/colour","value":"red"}]`; !answer.Allowed || string(answer.Patch) != want {
		t.Errorf("got %s, %+v", answer.Patch, answer.Result)
	}
}

// wrapper is a type whose zero value cannot be decoded into.
type wrapper struct{ *unstructured.Unstructured }

func (w *wrapper) DeepCopyObject() runtime.Object { return &wrapper{w.DeepCopy()} }

func TestCustomWebhooksCopyTheirObject(t *testing.T) {
	prototype := &wrapper{&unstructured.Unstructured{}}
	rename := defaultWith[runtime.Object](func(_ context.Context, obj runtime.Object) error {
		obj.(*wrapper).SetName("b")
		return nil
	})
	req := admissionv1.AdmissionRequest{Operation: admissionv1.Create, Object: raw(`{"apiVersion":"x/v1","kind":"Y","metadata":{"name":"a"}}`)}
	if answer := ask(t, admission.WithCustomDefaulter(nil, prototype, rename), req); string(answer.Patch) != `[{"op":"replace","path":"/metadata/name","value":"b"}]` {
		t.Errorf("defaulter: %v", answer)
	}
	if answer := ask(t, admission.WithCustomValidator(nil, prototype, &recordingValidator[runtime.Object]{}), req); !answer.Allowed { //nolint:staticcheck // still supported
		t.Errorf("validator: %v", answer)
	}
	if prototype.Object != nil {
		t.Errorf("the object was changed to %v", prototype.Object)
	}
}

// TestSubResourceOfAnotherKind checks that the error names the subresource to
// remove from the rules.
func TestSubResourceOfAnotherKind(t *testing.T) {
	scale := raw(`{"apiVersion":"autoscaling/v1","kind":"Scale"}`)
	for name, hook := range map[string]*admission.Webhook{
		"defaulter": admission.WithDefaulter(widgets(), defaultWith[*Widget](func(context.Context, *Widget) error { return nil })),
		"validator": admission.WithValidator(widgets(), &recordingValidator[*Widget]{}),
	} {
		answer := ask(t, hook, admissionv1.AdmissionRequest{
			Operation: admissionv1.Update, Object: scale, OldObject: scale,
			Resource: metav1.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}, SubResource: "scale",
		})
		if answer.Allowed || answer.Result.Code != 400 {
			t.Errorf("%s: got %+v", name, answer)
		}
		for _, want := range []string{`subresource "scale"`, `"widgets/scale"`, "rules", "autoscaling/v1, Kind=Scale"} {
			if !strings.Contains(answer.Result.Message, want) {
				t.Errorf("%s: no %s in %s", name, want, answer.Result.Message)
			}
		}
	}
}

func TestOnlyAFailedSubResourceGetsAdvice(t *testing.T) {
	handler := admission.WithValidator(widgets(), &recordingValidator[*Widget]{}).Handler // must put the request into the context itself
	for want, req := range map[string]admissionv1.AdmissionRequest{
		"":                              {Operation: admissionv1.Delete, SubResource: "status", OldObject: widgetNamed("w")},
		"there is no content to decode": {Operation: admissionv1.Delete},
	} {
		got := handler.Handle(t.Context(), admission.Request{AdmissionRequest: req})
		if got.Result.Message != want {
			t.Errorf("got %v, want %q", got.Result, want)
		}
	}
}

func TestTargetsWithoutAKindOfTheirOwn(t *testing.T) {
	scheme := widgets()
	scheme.AddKnownTypes(metav1.SchemeGroupVersion, &metav1.PartialObjectMetadata{})
	d := admission.NewDecoder(scheme)
	for _, into := range []runtime.Object{&metav1.PartialObjectMetadata{}, &unstructured.Unstructured{}} {
		err := d.DecodeRaw(widgetNamed("w"), into)
		invalid := d.DecodeRaw(raw("{"), into)
		if err != nil || invalid == nil || nameOf(into) != "w" {
			t.Errorf("got %v, with %v and then %v", into, err, invalid)
		}
	}
	err := d.DecodeRaw(widgetNamed("w"), (*unstructured.Unstructured)(nil))
	if !errors.Is(err, apiutil.ErrNilObject) {
		t.Errorf("got %v for nil", err)
	}
}

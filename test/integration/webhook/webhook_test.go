// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// widgetWebhook is a defaulter and validator. It sets the colour to grey, and denies an update to a
// negative size and the deletion of a Widget with the label "keep". On creation, the Widget's name
// selects the response.
type widgetWebhook struct{}

func (widgetWebhook) Default(_ context.Context, w *WidgetV1) error {
	if w.Spec.Colour == "" {
		w.Spec.Colour = "grey"
	}
	return nil
}

func (widgetWebhook) ValidateCreate(_ context.Context, w *WidgetV1) (admission.Warnings, error) {
	invalid := apierrors.NewInvalid(widgetKind, w.Name, field.ErrorList{
		field.Invalid(field.NewPath("spec", "size"), w.Spec.Size, "too small"),
		field.Required(field.NewPath("spec", "shape"), "say it"),
	})
	switch w.Name {
	case "invalid":
		return nil, invalid
	case "wrapped":
		return nil, fmt.Errorf("ctx: %w", invalid)
	case "conflict":
		widgets := schema.GroupResource{Group: widgetKind.Group, Resource: "widgets"}
		conflict := apierrors.NewConflict(widgets, w.Name, errors.New("c"))
		return nil, errors.Join(errors.New("plain"), conflict)
	case "plain":
		return nil, errors.New("not allowed")
	case "warned":
		return admission.Warnings{"one", "two"}, nil
	case "invalid-warned":
		return admission.Warnings{"three"}, invalid
	case "panic":
		panic("secret")
	}
	return nil, nil
}

func (widgetWebhook) ValidateUpdate(_ context.Context, _, w *WidgetV1) (admission.Warnings, error) {
	if w.Spec.Size < 0 {
		return nil, errors.New("negative")
	}
	return nil, nil
}

func (widgetWebhook) ValidateDelete(_ context.Context, w *WidgetV1) (admission.Warnings, error) {
	if w.Labels["keep"] != "" {
		return nil, errors.New("must not be deleted")
	}
	return nil, nil
}

// serveWidgetWebhooks runs a manager with the webhooks until the test ends.
func serveWidgetWebhooks(t *testing.T) webhook.Server {
	t.Helper()
	m, err := manager.New(config, managerOptions(port))
	must(t, err)
	must(t, builder.WebhookManagedBy(m, &WidgetV1{}).
		WithDefaulter(widgetWebhook{}).
		WithValidator(widgetWebhook{}).
		WithConverter(widgetConverter()).
		Complete())

	runInBackground(t, m)
	eventually(t, "the webhook server has started", func() error {
		return m.GetWebhookServer().StartedChecker()(nil)
	})
	return m.GetWebhookServer()
}

// configureWidgetWebhooks creates the webhook configurations for widgets.
func configureWidgetWebhooks(t *testing.T, c client.Client) {
	t.Helper()
	rules := []admissionregistrationv1.RuleWithOperations{{
		Operations: []admissionregistrationv1.OperationType{
			admissionregistrationv1.Create,
			admissionregistrationv1.Update,
			admissionregistrationv1.Delete,
		},
		Rule: admissionregistrationv1.Rule{
			APIGroups:   []string{widgetKind.Group},
			APIVersions: []string{"v1"},
			Resources:   []string{"widgets"},
		},
	}}
	clientConfig := func(path string) admissionregistrationv1.WebhookClientConfig {
		url := webhookURL(path)
		return admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: certificate.CABundle}
	}
	none, fail := admissionregistrationv1.SideEffectClassNone, admissionregistrationv1.Fail
	for _, obj := range []client.Object{
		&admissionregistrationv1.MutatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: "widgets"},
			Webhooks: []admissionregistrationv1.MutatingWebhook{{
				Name:         "mutate.widgets.example.com",
				ClientConfig: clientConfig("/mutate-example-com-v1-widget"), Rules: rules,
				SideEffects: &none, FailurePolicy: &fail, AdmissionReviewVersions: []string{"v1"},
			}},
		},
		&admissionregistrationv1.ValidatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: "widgets"},
			Webhooks: []admissionregistrationv1.ValidatingWebhook{{
				Name:         "validate.widgets.example.com",
				ClientConfig: clientConfig("/validate-example-com-v1-widget"), Rules: rules,
				SideEffects: &none, FailurePolicy: &fail, AdmissionReviewVersions: []string{"v1"},
			}},
		},
	} {
		createForTest(t, c, obj)
	}
}

// The validator, defaulter and converter that the builder registers must work when a real API
// server calls them.
func TestWebhooksOfTheServer(t *testing.T) {
	serveWidgetWebhooks(t)
	received := &warningRecorder{}
	withWarnings := rest.CopyConfig(config)
	withWarnings.WarningHandler = received
	c, err := client.New(withWarnings, client.Options{Scheme: newScheme()})
	must(t, err)

	configureWidgetWebhooks(t, newClient(t))
	eventually(t, "the API server calls the webhooks", func() error {
		probe := newWidget("v1", "plain", nil) // the validator denies this name
		if err := c.Create(t.Context(), probe); err == nil {
			return errors.Join(errors.New("it was accepted"), c.Delete(t.Context(), probe))
		}
		return nil
	})
	t.Cleanup(func() { // for another run of the test
		widgets := newWidget("v1", "", nil)
		must(t, c.DeleteAllOf(context.WithoutCancel(t.Context()), widgets, client.InNamespace("default")))
	})
	received.take() // discards those of the probes

	t.Run("validation", func(t *testing.T) { testValidation(t, c, received) })
	t.Run("defaulting", func(t *testing.T) { testDefaults(t, c) })
	t.Run("conversion", func(t *testing.T) { testConversion(t, c) })
}

// testValidation checks that the caller gets the validator's response through the API server.
func testValidation(t *testing.T, c client.Client, received *warningRecorder) {
	const path = "/validate-example-com-v1-widget"
	tests := []struct {
		name          string // of the Widget; see ValidateCreate
		wantCode      int32  // 0 if the Widget is accepted
		wantInMessage []string
		wantWarnings  []string
	}{
		{name: "invalid", wantCode: 422, wantInMessage: []string{"too small"}},
		{name: "wrapped", wantCode: 422, wantInMessage: []string{"ctx: ", "too small"}},
		{name: "conflict", wantCode: 409, wantInMessage: []string{"plain"}},
		{name: "plain", wantCode: 403, wantInMessage: []string{"not allowed"}},
		{name: "warned", wantWarnings: []string{"one", "two"}},
		{name: "invalid-warned", wantCode: 422, wantWarnings: []string{"three"}},
		{name: "panic", wantCode: 500, wantInMessage: []string{"see its log"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			before := requestCount(t, path)

			err := c.Create(t.Context(), newWidget("v1", test.name, fields{"size": int64(1)}))

			expect.Equal(t, "counted requests", requestCount(t, path)-before, 1)
			expect.Equal(t, "warnings", received.take(), test.wantWarnings)
			if test.wantCode == 0 {
				expect.ErrorIs(t, "Create", err, nil)
			} else {
				expectStatusError(t, err, test.wantCode, test.wantInMessage)
			}
		})
	}
}

// expectStatusError checks how an error of widgetWebhook.ValidateCreate has reached the client.
func expectStatusError(t *testing.T, err error, wantCode int32, wantInMessage []string) {
	t.Helper()
	var apiErr apierrors.APIStatus
	if !errors.As(err, &apiErr) {
		t.Fatalf("got %v, want an API error", err)
	}
	got := apiErr.Status()
	expect.Equal(t, "code", got.Code, wantCode)
	for _, want := range wantInMessage {
		expect.Contains(t, "message", got.Message, want)
	}
	if strings.Contains(err.Error(), "secret") {
		t.Errorf("the error reveals the value of the panic: %v", err)
	}

	wantInvalid := wantCode == http.StatusUnprocessableEntity
	expect.Equal(t, "IsInvalid", apierrors.IsInvalid(err), wantInvalid)
	if wantInvalid {
		if got.Details == nil || len(got.Details.Causes) != 2 {
			t.Fatalf("got the details %+v, want two causes", got.Details)
		}
		expect.Equal(t, "kind in the details", got.Details.Kind, "Widget")
		expect.Equal(t, "field of the first cause", got.Details.Causes[0].Field, "spec.size")
	}
}

// testDefaults checks that the defaulter adds its field, and keeps one that its Go type lacks.
func testDefaults(t *testing.T, c client.Client) {
	const tooBigForFloat int64 = 1<<53 + 1
	w := newWidget("v1", "defaulted", fields{"size": int64(1), "unknown": fields{"big": tooBigForFloat}})

	must(t, c.Create(t.Context(), w))

	colour, _, _ := unstructured.NestedString(w.Object, "spec", "colour")
	expect.Equal(t, "spec.colour", colour, "grey")
	big, _, _ := unstructured.NestedInt64(w.Object, "spec", "unknown", "big")
	expect.Equal(t, "spec.unknown.big", big, tooBigForFloat)

	// Updates and deletions reach the validator too.
	must(t, unstructured.SetNestedField(w.Object, int64(-1), "spec", "size"))
	err := c.Update(t.Context(), w)
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "negative") {
		t.Errorf("Update: got %v, want a denial of the negative size", err)
	}
	must(t, c.Delete(t.Context(), w))
}

// testConversion writes Widgets in v2, and reads them in both versions. A size of 1 is 1000 millis.
func testConversion(t *testing.T, c client.Client) {
	wantMillis := map[string]int64{"converted-0": 0, "converted-1": 1000, "converted-2": 2000}
	for name, millis := range wantMillis {
		must(t, c.Create(t.Context(), newWidget("v2", name, fields{"millis": millis})))
	}

	inV1 := newWidget("v1", "converted-2", nil)
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(inV1), inV1))
	size, _, _ := unstructured.NestedInt64(inV1.Object, "spec", "size")
	expect.Equal(t, "size in v1", size, 2)

	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("example.com/v2")
	list.SetKind("WidgetList")
	must(t, c.List(t.Context(), list, client.InNamespace("default")))
	gotMillis := map[string]int64{}
	for _, item := range list.Items {
		if name := item.GetName(); strings.HasPrefix(name, "converted-") {
			gotMillis[name], _, _ = unstructured.NestedInt64(item.Object, "spec", "millis")
			expect.Equal(t, "apiVersion of "+name, item.GetAPIVersion(), "example.com/v2")
		}
	}
	expect.Equal(t, "millis in v2", gotMillis, wantMillis)
}

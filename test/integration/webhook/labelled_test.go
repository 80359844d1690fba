// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// This file lets a test install several webhooks at once. The API server calls each only for the
// objects whose hookLabel has its name.

// hookLabel is the label whose value names the webhook that is called for an object.
const hookLabel = "example.com/webhook"

// labelledHooks are webhooks by name. Each is served at /NAME.
type labelledHooks struct {
	mutating, validating map[string]admission.Handler
	ignoreFailures       bool // sets the failurePolicy Ignore instead of Fail
}

// serveLabelled serves and configures the webhooks until the test ends, and waits until the API
// server calls them.
func serveLabelled(t *testing.T, hooks labelledHooks) client.Client {
	t.Helper()
	server := serve(t)
	register := func(name string, handler admission.Handler) admissionregistrationv1.ValidatingWebhook {
		server.Register("/"+name, &admission.Webhook{Handler: handler})
		return hooks.configurationOf(name)
	}

	mutating := &admissionregistrationv1.MutatingWebhookConfiguration{}
	for name, handler := range hooks.mutating {
		mutating.Webhooks = append(mutating.Webhooks, asMutating(register(name, handler)))
	}
	validating := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	for name, handler := range hooks.validating {
		validating.Webhooks = append(validating.Webhooks, register(name, handler))
	}

	// A configuration takes effect as a whole, so one more webhook in each shows when it has.
	deny := admission.HandlerFunc(denyAll)
	mutatingProbe := strings.ToLower(t.Name()) + "-m"
	mutating.Webhooks = append(mutating.Webhooks, asMutating(register(mutatingProbe, deny)))
	validatingProbe := strings.ToLower(t.Name()) + "-v"
	validating.Webhooks = append(validating.Webhooks, register(validatingProbe, deny))

	c := newClient(t)
	activate(t, c, mutating, mutatingProbe)
	activate(t, c, validating, validatingProbe)
	return c
}

// configurationOf selects all operations on core objects and Widgets with the webhook's label.
func (h labelledHooks) configurationOf(name string) admissionregistrationv1.ValidatingWebhook {
	policy := admissionregistrationv1.Fail
	if h.ignoreFailures {
		policy = admissionregistrationv1.Ignore
	}
	return admissionregistrationv1.ValidatingWebhook{
		Name: name + ".example.com",
		ClientConfig: admissionregistrationv1.WebhookClientConfig{
			URL:      new(at("/" + name)),
			CABundle: certificate.CABundle,
		},
		ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{hookLabel: name}},
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.OperationAll},
			Rule: admissionregistrationv1.Rule{
				APIGroups:   []string{"", widgetKind.Group},
				APIVersions: []string{"v1"},
				Resources:   []string{"*/*"},
			},
		}},
		SideEffects:             new(admissionregistrationv1.SideEffectClassNone),
		FailurePolicy:           &policy,
		TimeoutSeconds:          new(int32(30)),
		AdmissionReviewVersions: []string{"v1"},
	}
}

func asMutating(w admissionregistrationv1.ValidatingWebhook) admissionregistrationv1.MutatingWebhook {
	return admissionregistrationv1.MutatingWebhook{
		Name:                    w.Name,
		ClientConfig:            w.ClientConfig,
		ObjectSelector:          w.ObjectSelector,
		Rules:                   w.Rules,
		SideEffects:             w.SideEffects,
		FailurePolicy:           w.FailurePolicy,
		TimeoutSeconds:          w.TimeoutSeconds,
		AdmissionReviewVersions: w.AdmissionReviewVersions,
	}
}

func denyAll(context.Context, admission.Request) admission.Response {
	return admission.Denied("nothing is allowed")
}

// activate creates a configuration for the time of the test, and waits until its webhook named
// probe denies a request.
func activate(t *testing.T, c client.Client, configuration client.Object, probe string) {
	t.Helper()
	configuration.SetName(probe)
	createForTest(t, c, configuration)
	eventually(t, "the API server calls the webhooks", func() error {
		w := widget("v1", "probe", fields{})
		w.SetLabels(map[string]string{hookLabel: probe})
		err := c.Create(t.Context(), w, client.DryRunAll)
		if err == nil || !strings.Contains(err.Error(), "nothing is allowed") {
			return errors.Join(errors.New("it was not denied"), err)
		}
		return nil
	})
}

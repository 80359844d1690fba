// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

func newNameConverter(*runtime.Scheme) (conversion.Converter, error) { return nameConverter{}, nil }

// podWebhooks returns a builder with a defaulter, a validator and a converter. An empty path
// selects the default one.
func podWebhooks(w *fakeWebhookManager, defaulterPath, validatorPath string) *WebhookBuilder[*corev1.Pod] {
	return WebhookManagedBy(w, &corev1.Pod{}).
		WithDefaulter(hooks[*corev1.Pod]{}).WithDefaulterCustomPath(defaulterPath).
		WithValidator(hooks[*corev1.Pod]{err: errors.New("denied")}).WithValidatorCustomPath(validatorPath).
		WithConverter(newNameConverter)
}

// A webhook that cannot have its path would never be called, so Complete fails and registers nothing.
func TestTakenPathFailsComplete(t *testing.T) {
	const mutate, validate = "/mutate--v1-pod", "/validate--v1-pod"
	tests := map[string]struct {
		before                       func(*fakeWebhookManager) error
		defaulterPath, validatorPath string
		wantNamed, wantFree          string
	}{
		"a second validator": {
			before: func(w *fakeWebhookManager) error {
				return WebhookManagedBy(w, &corev1.Pod{}).WithValidator(hooks[*corev1.Pod]{}).Complete()
			},
			wantNamed: validate, wantFree: mutate,
		},
		"a second defaulter": {
			before: func(w *fakeWebhookManager) error {
				return WebhookManagedBy(w, &corev1.Pod{}).WithCustomDefaulter(hooks[runtime.Object]{}).Complete()
			},
			wantNamed: mutate, wantFree: validate,
		},
		"the custom path of another kind": {
			before: func(w *fakeWebhookManager) error {
				return WebhookManagedBy(w, &corev1.Secret{}).WithValidator(hooks[*corev1.Secret]{}).WithValidatorCustomPath("/check").Complete()
			},
			validatorPath: "/check", wantNamed: "/check", wantFree: mutate,
		},
		"a handler for POST requests": {
			before: func(w *fakeWebhookManager) error {
				w.server.WebhookMux().Handle("POST "+validate, http.NotFoundHandler())
				return nil
			},
			wantNamed: validate, wantFree: mutate,
		},
		"one path for the defaulter and the validator": {defaulterPath: "/both", validatorPath: "/both", wantNamed: "/both", wantFree: "/both"},
		"the path of the builder's own conversions":    {validatorPath: convertPath, wantNamed: convertPath, wantFree: mutate},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			w := newFakeWebhookManager(t)
			if tc.before != nil {
				must(t, tc.before(w))
			}

			err := podWebhooks(w, tc.defaulterPath, tc.validatorPath).Complete()

			expect.Contains(t, "error", fmt.Sprint(err), tc.wantNamed)
			for _, path := range []string{tc.wantFree, convertPath} {
				expect.Equal(t, "status at "+path, w.post(path, nil).Code, http.StatusNotFound)
			}
			_, hasConverter := w.registry.GetConverter(schema.GroupKind{Kind: "Pod"})
			expect.Equal(t, "the converter is registered", hasConverter, false)
		})
	}
}

// Several builders can serve one kind at different paths, and they all share the path for conversions.
func TestBuildersWithDifferentPathsAreAllServed(t *testing.T) {
	w := newFakeWebhookManager(t)
	w.server.Register("/", http.NotFoundHandler()) // it matches every path

	must(t, WebhookManagedBy(w, &corev1.Secret{}).WithConverter(newNameConverter).Complete())
	must(t, WebhookManagedBy(w, &corev1.Pod{}).WithValidator(hooks[*corev1.Pod]{}).Complete())
	must(t, podWebhooks(w, "", "/second").Complete())

	for path, want := range map[string]bool{"/mutate--v1-pod": true, "/validate--v1-pod": true, "/second": false} {
		expect.Equal(t, "allowed at "+path, w.review(path, `{}`).Allowed, want)
	}
}

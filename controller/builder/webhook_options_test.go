// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

type podWebhookBuilder = WebhookBuilder[*corev1.Pod]

// callbackWebhook is a defaulter and validator that calls onCreate when it reviews a new object.
type callbackWebhook[T runtime.Object] struct {
	admission.Validator[T] // nil: these tests review no update or deletion
	onCreate               func(context.Context)
}

func (w callbackWebhook[T]) Default(ctx context.Context, _ T) error {
	w.onCreate(ctx)
	return nil
}

func (w callbackWebhook[T]) ValidateCreate(ctx context.Context, _ T) (admission.Warnings, error) {
	w.onCreate(ctx)
	return nil, nil
}

// webhookMethods has each way to add a webhook that is served at path and calls f.
var webhookMethods = map[string]func(b *podWebhookBuilder, path string, f func(context.Context)){
	"WithDefaulter": func(b *podWebhookBuilder, path string, f func(context.Context)) {
		b.WithDefaulter(callbackWebhook[*corev1.Pod]{onCreate: f}).WithDefaulterCustomPath(path)
	},
	"WithCustomDefaulter": func(b *podWebhookBuilder, path string, f func(context.Context)) {
		b.WithCustomDefaulter(callbackWebhook[runtime.Object]{onCreate: f}).WithDefaulterCustomPath(path)
	},
	"WithValidator": func(b *podWebhookBuilder, path string, f func(context.Context)) {
		b.WithValidator(callbackWebhook[*corev1.Pod]{onCreate: f}).WithValidatorCustomPath(path)
	},
	"WithCustomValidator": func(b *podWebhookBuilder, path string, f func(context.Context)) {
		b.WithCustomValidator(callbackWebhook[runtime.Object]{onCreate: f}).WithValidatorCustomPath(path)
	},
}

// The custom path, RecoverPanic, WithLogConstructor and WithContextFunc apply to every type of
// webhook. The webhook logs a value from its context and then panics, which shows all four.
func TestEachSettingInEachWebhook(t *testing.T) {
	addValue := func(ctx context.Context, _ *http.Request) context.Context {
		return context.WithValue(ctx, testKey{}, "from WithContextFunc")
	}
	logValueAndPanic := func(ctx context.Context) {
		log.FromContext(ctx).Info("Called", "value", ctx.Value(testKey{}))
		panic("in the webhook")
	}
	for method, addWebhook := range webhookMethods {
		t.Run(method, func(t *testing.T) {
			var logged string
			logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
			mgr := newFakeWebhookManager(t)
			b := WebhookManagedBy(mgr, &corev1.Pod{}).
				RecoverPanic(false).
				WithLogConstructor(func(logr.Logger, *admission.Request) logr.Logger { return logger }).
				WithContextFunc(addValue)
			addWebhook(b, "/custom", logValueAndPanic)
			must(t, b.Complete())

			var recovered any
			func() {
				defer func() { recovered = recover() }()
				mgr.review("/custom", `{}`)
			}()

			expect.Equal(t, "panic", recovered, "in the webhook")
			expect.Contains(t, "log", logged, `"value"="from WithContextFunc"`)
		})
	}
}

func TestEachWebhookChecksItsPath(t *testing.T) {
	for method, addWebhook := range webhookMethods {
		b := WebhookManagedBy(newFakeWebhookManager(t), &corev1.Pod{})
		addWebhook(b, "bad path", nil)

		err := b.Complete()

		expect.Contains(t, "error of "+method, fmt.Sprint(err), `"bad path" is invalid`)
	}
}

// Both types of defaulter keep a field that the Go type lacks, unless an option says to remove it.
func TestOptionsOfEachDefaulter(t *testing.T) {
	const podWithUnknownField = `{"apiVersion":"v1","kind":"Pod","newField":1}`
	cases := map[string]struct {
		options     []admission.DefaulterOption
		wantRemoved bool
	}{
		"default": {wantRemoved: false},
		"remove unknown fields": {
			options:     []admission.DefaulterOption{admission.DefaulterRemoveUnknownOrOmitableFields},
			wantRemoved: true,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			mgr := newFakeWebhookManager(t)
			// As a defaulter, hooks only sets a label.
			typed := WebhookManagedBy(mgr, &corev1.Pod{}).
				WithDefaulterCustomPath("/typed").
				WithDefaulter(hooks[*corev1.Pod]{}, tc.options...)
			custom := WebhookManagedBy(mgr, &corev1.Pod{}).
				WithDefaulterCustomPath("/custom").
				WithCustomDefaulter(hooks[runtime.Object]{}, tc.options...)
			must(t, typed.Complete())
			must(t, custom.Complete())

			for _, path := range []string{"/typed", "/custom"} {
				patch := string(mgr.review(path, podWithUnknownField).Patch)

				if removed := strings.Contains(patch, "/newField"); removed != tc.wantRemoved {
					t.Errorf("%s: the patch %s removes newField: %t, want %t", path, patch, removed, tc.wantRemoved)
				}
			}
		})
	}
}

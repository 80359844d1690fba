// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

// fakeWebhookManager is a fakeManager with a webhook server that does not
// listen.
type fakeWebhookManager struct {
	*fakeManager
	server   webhook.Server
	asked    int // calls of GetWebhookServer
	registry conversion.Registry
}

func newFakeWebhookManager(t *testing.T) *fakeWebhookManager {
	return &fakeWebhookManager{fakeManager: newFakeManager(t), server: webhook.NewServer(webhook.Options{}), registry: conversion.NewRegistry()}
}

func (w *fakeWebhookManager) GetWebhookServer() webhook.Server          { w.asked++; return w.server }
func (w *fakeWebhookManager) GetConverterRegistry() conversion.Registry { return w.registry }

// review posts an admission review for a new object to path. It returns nil if
// nothing is served there.
func (w *fakeWebhookManager) review(path, object string) *admissionv1.AdmissionResponse {
	w.t.Helper()
	body, err := json.Marshal(admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{
		UID: "u", Namespace: "ns", Name: "n", Operation: admissionv1.Create, Object: runtime.RawExtension{Raw: []byte(object)},
	}})
	if err != nil {
		w.t.Fatal(err)
	}
	rec := w.post(path, body)
	if rec.Code == http.StatusNotFound {
		return nil
	}
	var review admissionv1.AdmissionReview
	if err := json.Unmarshal(rec.Body.Bytes(), &review); err != nil || review.Response == nil {
		w.t.Fatalf("%d %s: %v", rec.Code, rec.Body, err)
	}
	return review.Response
}

func (w *fakeWebhookManager) post(path string, body []byte) *httptest.ResponseRecorder {
	req := httptest.NewRequest(http.MethodPost, path, bytes.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Test", "given")
	rec := httptest.NewRecorder()
	w.server.WebhookMux().ServeHTTP(rec, req)
	return rec
}

// hooks implements the defaulter and the validator for any type.
type hooks[T runtime.Object] struct {
	err  error
	also func(context.Context)
}

func (h hooks[T]) Default(ctx context.Context, obj T) error {
	any(obj).(metav1.Object).SetLabels(map[string]string{"by": "hook"})
	if h.also != nil {
		h.also(ctx)
	}
	return nil
}

func (h hooks[T]) ValidateCreate(context.Context, T) (admission.Warnings, error) { return nil, h.err }
func (h hooks[T]) ValidateUpdate(context.Context, T, T) (admission.Warnings, error) {
	return nil, h.err
}
func (h hooks[T]) ValidateDelete(context.Context, T) (admission.Warnings, error) { return nil, h.err }

const replicaSet = `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"n"}}`

func TestDefaulterAndValidator(t *testing.T) {
	no := errors.New("no")
	for form, complete := range map[string]func(*fakeWebhookManager) error{
		"typed": func(w *fakeWebhookManager) error {
			return WebhookManagedBy(w, &appsv1.ReplicaSet{}).WithDefaulter(hooks[*appsv1.ReplicaSet]{}).WithValidator(hooks[*appsv1.ReplicaSet]{err: no}).Complete()
		},
		"custom": func(w *fakeWebhookManager) error {
			return WebhookManagedBy[runtime.Object](w, &appsv1.ReplicaSet{}).WithCustomDefaulter(hooks[runtime.Object]{}).WithCustomValidator(hooks[runtime.Object]{err: no}).Complete()
		},
	} {
		t.Run(form, func(t *testing.T) {
			w := newFakeWebhookManager(t)
			if err := complete(w); err != nil {
				t.Fatal(err)
			}
			if answer := w.review("/mutate-apps-v1-replicaset", replicaSet); answer == nil || !answer.Allowed || !strings.Contains(string(answer.Patch), "hook") {
				t.Errorf("defaulter: %+v", answer)
			}
			if answer := w.review("/validate-apps-v1-replicaset", replicaSet); answer == nil || answer.Allowed || answer.Result.Message != "no" {
				t.Errorf("validator: %+v", answer)
			}
			if rec := w.post("/convert", nil); rec.Code != http.StatusNotFound {
				t.Errorf("nothing can be converted, got %d", rec.Code)
			}
		})
	}
}

func TestWebhookPaths(t *testing.T) {
	w := newFakeWebhookManager(t)
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithValidator(hooks[*corev1.Pod]{}).Complete(); err != nil {
		t.Fatal(err)
	}
	if w.review("/validate--v1-pod", `{}`) == nil || w.review("/mutate--v1-pod", `{}`) != nil {
		t.Error("want a validator for pods and no defaulter")
	}
	other := WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(hooks[*corev1.Pod]{}).WithDefaulterCustomPath("/my/own").
		WithValidator(hooks[*corev1.Pod]{err: errors.New("other")}).WithValidatorCustomPath("/checked")
	if err := other.Complete(); err != nil {
		t.Fatal(err)
	}
	if w.review("/my/own", `{}`) == nil || w.review("/checked", `{}`).Allowed {
		t.Error("want the webhooks at their own paths")
	}
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithValidator(hooks[*corev1.Pod]{err: errors.New("late")}).Complete(); err == nil {
		t.Error("want an error for a second webhook at one path")
	}
	if !w.review("/validate--v1-pod", `{}`).Allowed {
		t.Error("the first webhook of a path stays")
	}
}

// stateless is a defaulter that works as a nil pointer.
type stateless struct{}

func (*stateless) Default(_ context.Context, pod *corev1.Pod) error {
	pod.Name = "defaulted"
	return nil
}

func TestNilPointerAsDefaulter(t *testing.T) {
	w := newFakeWebhookManager(t)
	var defaulter *stateless
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(defaulter).Complete(); err != nil {
		t.Fatal(err)
	}
	if answer := w.review("/mutate--v1-pod", `{}`); answer == nil || !strings.Contains(string(answer.Patch), "defaulted") {
		t.Errorf("got %+v", answer)
	}
}

func TestUnusedPathIsNotChecked(t *testing.T) {
	if err := WebhookManagedBy(newFakeWebhookManager(t), &corev1.Pod{}).WithDefaulterCustomPath("bad path").Complete(); err != nil {
		t.Error(err)
	}
}

// serverWithoutMux is a user's server that routes requests in its own way.
type serverWithoutMux struct {
	webhook.Server
	paths []string
}

func (s *serverWithoutMux) Register(path string, _ http.Handler) { s.paths = append(s.paths, path) }
func (*serverWithoutMux) WebhookMux() *http.ServeMux             { return nil }

func TestServerWithoutMux(t *testing.T) {
	w, server := newFakeWebhookManager(t), &serverWithoutMux{}
	w.server = server
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithValidator(hooks[*corev1.Pod]{}).Complete(); err != nil || len(server.paths) != 1 {
		t.Errorf("registered %v, %v", server.paths, err)
	}
}

func TestNoServerWithoutWebhooks(t *testing.T) {
	w := newFakeWebhookManager(t)
	if err := WebhookManagedBy(w, &corev1.Pod{}).Complete(); err != nil {
		t.Fatal(err)
	}
	if w.asked != 0 {
		t.Error("GetWebhookServer was called, so the manager would start a server")
	}
}

func TestBuilderWithNothingToServeSaysSo(t *testing.T) {
	w := newFakeWebhookManager(t)
	var lines []string
	w.log = funcr.New(func(_, line string) {
		if strings.Contains(line, "No webhook is served") {
			lines = append(lines, line)
		}
	}, funcr.Options{})
	err := errors.Join(
		WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(hooks[*corev1.Pod]{}).Complete(),
		WebhookManagedBy(w, &corev1.Secret{}).WithValidator(hooks[*corev1.Secret]{}).Complete(),
		WebhookManagedBy(w, &corev1.ConfigMap{}).Complete(),
	)
	if err != nil || len(lines) != 1 || !strings.Contains(lines[0], "Kind=ConfigMap") {
		t.Errorf("got %v and %q, want one line about ConfigMap", err, lines)
	}
}

func TestInvalidWebhookBuilder(t *testing.T) {
	tests := map[string]struct {
		complete func(*fakeWebhookManager) error
		want     []string
	}{
		"nil manager": {func(*fakeWebhookManager) error { return WebhookManagedBy(nil, &corev1.Pod{}).Complete() }, []string{"manager is nil"}},
		"nil object": {func(w *fakeWebhookManager) error {
			return WebhookManagedBy[*corev1.Pod](w, nil).WithDefaulter(hooks[*corev1.Pod]{}).WithDefaulterCustomPath("bad path").
				WithValidator(hooks[*corev1.Pod]{}).WithValidatorCustomPath("/a//b").Complete()
		}, []string{"object given to WebhookManagedBy is nil", `"bad path"`, `"/a//b"`}},
		"two of each": {func(w *fakeWebhookManager) error {
			return WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(hooks[*corev1.Pod]{}).WithCustomDefaulter(hooks[runtime.Object]{}).
				WithValidator(hooks[*corev1.Pod]{}).WithCustomValidator(hooks[runtime.Object]{}).Complete()
		}, []string{"only one of Defaulter or CustomDefaulter can be set", "only one of Validator or CustomValidator can be set"}},
		"no type": {func(w *fakeWebhookManager) error {
			return WebhookManagedBy[runtime.Object](w, &corev1.Pod{}).WithDefaulter(hooks[runtime.Object]{}).Complete()
		}, []string{"pass an object"}},
		"unknown kind": {func(w *fakeWebhookManager) error {
			return WebhookManagedBy(w, &metav1.Status{}).Complete()
		}, []string{"Status"}},
		"converter fails": {func(w *fakeWebhookManager) error {
			return WebhookManagedBy(w, &corev1.Pod{}).WithConverter(func(*runtime.Scheme) (conversion.Converter, error) {
				return nil, errors.New("cannot be made")
			}).Complete()
		}, []string{"cannot be made"}},
		"converter twice": {func(w *fakeWebhookManager) error {
			make := func(*runtime.Scheme) (conversion.Converter, error) { return nameConverter{}, nil }
			if err := WebhookManagedBy(w, &corev1.Pod{}).WithConverter(make).Complete(); err != nil {
				return err
			}
			return WebhookManagedBy(w, &corev1.Pod{}).WithConverter(make).Complete()
		}, []string{"already"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := test.complete(newFakeWebhookManager(t))
			if err == nil {
				t.Fatal("want an error")
			}
			for _, want := range test.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("no %q in %v", want, err)
				}
			}
		})
	}
}

// nameConverter converts only the name.
type nameConverter struct{}

func (nameConverter) ConvertObject(_ context.Context, src, dst runtime.Object) error {
	dst.(metav1.Object).SetName(src.(metav1.Object).GetName())
	return nil
}

func TestConvertersShareOnePath(t *testing.T) {
	w := newFakeWebhookManager(t)
	v2 := schema.GroupVersion{Group: "", Version: "v2"}
	w.scheme.AddKnownTypeWithName(v2.WithKind("Pod"), &corev1.ConfigMap{})
	make := func(*runtime.Scheme) (conversion.Converter, error) { return nameConverter{}, nil }
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithConverter(make).Complete(); err != nil {
		t.Fatal(err)
	}
	if err := WebhookManagedBy(w, &corev1.Secret{}).WithConverter(make).Complete(); err != nil {
		t.Fatal(err)
	}
	rec := w.post("/convert", []byte(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","desiredAPIVersion":"v2","objects":[{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"}}]}}`))
	if rec.Code != 200 || !strings.Contains(rec.Body.String(), `"apiVersion":"v2"`) || !strings.Contains(rec.Body.String(), `"name":"p"`) {
		t.Errorf("got %d %s", rec.Code, rec.Body)
	}
}

type testKey struct{}

func TestWebhookSettings(t *testing.T) {
	w := newFakeWebhookManager(t)
	var lines []string
	w.log = funcr.New(func(prefix, args string) { lines = append(lines, prefix+" "+args) }, funcr.Options{})
	seen := ""
	also := func(ctx context.Context) {
		seen, _ = ctx.Value(testKey{}).(string)
		log.FromContext(ctx).Info("in the hook")
	}
	withValue := func(ctx context.Context, r *http.Request) context.Context {
		return context.WithValue(ctx, testKey{}, r.Header.Get("X-Test"))
	}
	if err := WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(hooks[*corev1.Pod]{also: also}).WithContextFunc(withValue).Complete(); err != nil {
		t.Fatal(err)
	}
	w.review("/mutate--v1-pod", `{}`)
	if seen != "given" {
		t.Errorf("the context has %q", seen)
	}
	line := lines[len(lines)-1]
	for _, want := range []string{"in the hook", "admission", `"webhookGroup"=""`, `"webhookKind"="Pod"`, `"Pod"=`, `"namespace"="ns"`, `"name"="n"`, `"resource"=`, `"user"=`, `"requestID"="u"`} {
		if !strings.Contains(line, want) {
			t.Errorf("no %s in %s", want, line)
		}
	}

	panics := func(context.Context) { panic("p") }
	named := func(base logr.Logger, _ *admission.Request) logr.Logger { return base.WithValues("mine", "yes") }
	if err := WebhookManagedBy(w, &corev1.Secret{}).WithDefaulter(hooks[*corev1.Secret]{also: panics}).WithLogConstructor(named).Complete(); err != nil {
		t.Fatal(err)
	}
	if answer := w.review("/mutate--v1-secret", `{}`); answer.Allowed || answer.Result.Code != 500 {
		t.Errorf("got %+v", answer)
	}
	if line := lines[len(lines)-1]; !strings.Contains(line, `"mine"="yes"`) || strings.Contains(line, "webhookKind") {
		t.Errorf("not the constructor's logger: %s", line)
	}
	if err := WebhookManagedBy(w, &corev1.Service{}).WithDefaulter(hooks[*corev1.Service]{also: panics}).RecoverPanic(false).Complete(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if recover() != "p" {
			t.Error("want the panic to go on")
		}
	}()
	w.review("/mutate--v1-service", `{}`)
}

func TestFailedCompleteRegistersNothing(t *testing.T) {
	w, boom := newFakeWebhookManager(t), errors.New("boom")
	fails := func(*runtime.Scheme) (conversion.Converter, error) { return nil, boom }
	err := WebhookManagedBy(w, &unknown{}).WithDefaulter(hooks[*unknown]{}).WithConverter(fails).Complete()
	if !runtime.IsNotRegisteredError(err) {
		t.Errorf("an unknown kind: %v", err)
	}
	err = WebhookManagedBy(w, &corev1.Pod{}).WithDefaulter(hooks[*corev1.Pod]{}).WithConverter(fails).Complete()
	if !errors.Is(err, boom) || !strings.Contains(err.Error(), "webhook for *v1.Pod") {
		t.Errorf("a converter that fails: %v", err)
	}
	err = WebhookManagedBy[runtime.Object](w, &corev1.Pod{}).WithValidator(hooks[runtime.Object]{}).Complete()
	if !strings.Contains(fmt.Sprint(err), "pass an object") || w.asked != 0 {
		t.Errorf("a validator without a type: %v; the server was used %d times", err, w.asked)
	}
}

func TestOnlyTheSecondUseOfAPathIsLogged(t *testing.T) {
	w := newFakeWebhookManager(t)
	var lines []string
	w.log = funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
	w.server.Register("/", http.NotFoundHandler()) // it matches every path
	converter := func(*runtime.Scheme) (conversion.Converter, error) { return nameConverter{}, nil }
	err := errors.Join(
		WebhookManagedBy(w, &corev1.Pod{}).WithConverter(converter).WithValidatorCustomPath("not used").Complete(),
		WebhookManagedBy(w, &corev1.Secret{}).WithConverter(converter).Complete(),
	)
	if err != nil || len(lines) != 1 || !strings.Contains(lines[0], `already served" "path"="/convert"`) {
		t.Errorf("got %v and %q", err, lines)
	}
}

func TestPathAndLogOfACustomResource(t *testing.T) {
	w, logged := newFakeWebhookManager(t), ""
	w.log = funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	w.scheme.AddKnownTypeWithName(schema.GroupVersionKind{Group: "web.example.com", Version: "v2", Kind: "WebSite"}, &unknown{})
	also := func(ctx context.Context) { log.FromContext(ctx).Info("Called") }
	err := WebhookManagedBy(w, &unknown{}).WithDefaulter(hooks[*unknown]{also: also}).Complete()
	w.post("/mutate-web-example-com-v2-website", []byte(`{"request":{"uid":"u","namespace":"ns","name":"n","operation":"CREATE",
		"resource":{"resource":"websites"},"userInfo":{"username":"ann"},"object":{}}}`))
	for _, want := range []string{
		`"webhookGroup"="web.example.com" "webhookKind"="WebSite"`, `"WebSite"={"name"="n" "namespace"="ns"}`, "websites", `"user"="ann"`,
	} {
		if err != nil || !strings.Contains(logged, want) {
			t.Errorf("got %v, want %s in %s", err, want, logged)
		}
	}
}

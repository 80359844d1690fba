// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// fields is a spec or a status.
type fields = map[string]any

// greyFromRaw is a raw handler that sets the default colour, as validator.Default does.
func greyFromRaw(_ context.Context, req admission.Request) admission.Response {
	if req.Operation == admissionv1.Delete {
		return admission.PatchResponseFromRaw(req.Object.Raw, nil) // there is no object
	}
	changed, err := withDefaultColour(req.Object.Raw)
	if err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	return admission.PatchResponseFromRaw(req.Object.Raw, changed)
}

func withDefaultColour(raw []byte) ([]byte, error) {
	w := &unstructured.Unstructured{}
	if err := json.Unmarshal(raw, w); err != nil {
		return nil, err
	}
	if _, found, _ := unstructured.NestedString(w.Object, "spec", "colour"); !found {
		if err := unstructured.SetNestedField(w.Object, "grey", "spec", "colour"); err != nil {
			return nil, err
		}
	}
	return json.Marshal(w)
}

// untypedWebhook adapts validator to the deprecated interfaces, which take a runtime.Object.
type untypedWebhook struct{ typed validator }

func (u untypedWebhook) Default(ctx context.Context, obj runtime.Object) error {
	return u.typed.Default(ctx, obj.(*WidgetV1))
}

func (u untypedWebhook) ValidateCreate(ctx context.Context, obj runtime.Object) (admission.Warnings, error) {
	return u.typed.ValidateCreate(ctx, obj.(*WidgetV1))
}

func (u untypedWebhook) ValidateUpdate(
	ctx context.Context, old, obj runtime.Object,
) (admission.Warnings, error) {
	return u.typed.ValidateUpdate(ctx, old.(*WidgetV1), obj.(*WidgetV1))
}

func (u untypedWebhook) ValidateDelete(ctx context.Context, obj runtime.Object) (admission.Warnings, error) {
	return u.typed.ValidateDelete(ctx, obj.(*WidgetV1))
}

// Everyday writes must pass through each kind of webhook, and nothing but the default may change.
func TestPlainCases(t *testing.T) {
	scheme := newScheme()
	raw := admission.HandlerFunc(greyFromRaw)
	defaulter := admission.WithDefaulter(scheme, validator{})
	typedValidator := admission.WithValidator(scheme, validator{})
	mutating := map[string]admission.Handler{
		"raw":       raw,
		"defaulter": defaulter,
		"strict-defaulter": admission.WithDefaulter(scheme, validator{},
			admission.DefaulterRemoveUnknownOrOmitableFields),
		//nolint:staticcheck // still supported
		"deprecated-defaulter": admission.WithCustomDefaulter(scheme, &WidgetV1{}, untypedWebhook{}),
		"multi-mutating":       admission.MultiMutatingHandler(raw, defaulter, raw),
	}
	validating := map[string]admission.Handler{
		"validator": typedValidator,
		//nolint:staticcheck // still supported
		"deprecated-validator": admission.WithCustomValidator(scheme, &WidgetV1{}, untypedWebhook{}),
		"multi-validating":     admission.MultiValidatingHandler(typedValidator, typedValidator),
	}
	c := serveLabelled(t, labelledHooks{mutating: mutating, validating: validating})

	for _, hook := range slices.Sorted(maps.Keys(mutating)) {
		t.Run(hook, func(t *testing.T) {
			wc := webhookCase{
				T:             t,
				client:        c,
				hook:          hook,
				path:          "/" + hook,
				version:       "v1",
				sizeField:     "size",
				defaultColour: "grey",
			}
			wc.checkLifeCycle()
		})
	}
	for _, hook := range slices.Sorted(maps.Keys(validating)) {
		t.Run(hook, func(t *testing.T) {
			wc := webhookCase{T: t, client: c, hook: hook, path: "/" + hook, version: "v1", sizeField: "size"}
			wc.checkLifeCycle()
			wc.checkDenials()
		})
	}
	t.Run("conversion", func(t *testing.T) {
		wc := webhookCase{T: t, client: c, hook: "none", path: "/convert", version: "v2", sizeField: "millis"}
		wc.cachedReads = getsFromWatchCache(t)
		wc.checkLifeCycle()
	})
}

// getsFromWatchCache reports whether the API server has the feature ConsistentGetFromCache. It then
// gets single objects from its watch cache, where they are already converted.
func getsFromWatchCache(t *testing.T) bool {
	t.Helper()
	server, err := discovery.NewDiscoveryClientForConfigOrDie(config).ServerVersion()
	must(t, err)
	return version.MustParseGeneric(server.GitVersion).AtLeast(version.MajorMinor(1, 38))
}

// webhookCase writes widgets that one webhook is called for.
type webhookCase struct {
	*testing.T
	client        client.Client
	hook          string // the value of hookLabel that selects the webhook
	path          string // where the webhook is served
	version       string
	sizeField     string // the field for the size in this version
	defaultColour string // the default that the webhook sets, if any

	cachedReads bool // whether a request that only reads an object may do without the webhook
}

func (wc webhookCase) widget(name string, spec fields) *unstructured.Unstructured {
	w := widget(wc.version, name, maps.Clone(spec))
	if spec == nil {
		delete(w.Object, "spec")
	}
	w.SetLabels(map[string]string{hookLabel: wc.hook})
	return w
}

// defaulted returns the widget that the server must make of this spec.
func (wc webhookCase) defaulted(name string, spec fields) *unstructured.Unstructured {
	if wc.defaultColour != "" {
		with := fields{"colour": wc.defaultColour}
		maps.Copy(with, spec)
		spec = with
	} else if spec == nil && wc.version == "v2" {
		spec = fields{} // the Go types always have a spec
	}
	return wc.widget(name, spec)
}

// checkWrite calls do, which sends a request and leaves the response in got. The request must reach
// the webhook, and got must then equal want, except for the metadata that the server sets.
func (wc webhookCase) checkWrite(what string, got, want *unstructured.Unstructured, do func() error) {
	wc.Helper()
	before := requests(wc.T, wc.path)
	if err := do(); err != nil {
		wc.Fatalf("%s: %v", what, err)
	}
	eventually(wc.T, what+" calls the webhook", func() error { // a request is counted after its response
		if requests(wc.T, wc.path) == before {
			return errors.New("it was not called")
		}
		return nil
	})
	wc.compare(what, got, want)
}

// checkRead is checkWrite for a request that only reads the stored object.
func (wc webhookCase) checkRead(what string, got, want *unstructured.Unstructured, do func() error) {
	wc.Helper()
	if !wc.cachedReads {
		wc.checkWrite(what, got, want, do)
		return
	}
	if err := do(); err != nil {
		wc.Fatalf("%s: %v", what, err)
	}
	wc.compare(what, got, want)
}

func (wc webhookCase) compare(what string, got, want *unstructured.Unstructured) {
	wc.Helper()
	if got := withoutServerFields(got); !reflect.DeepEqual(got, want.Object) {
		wc.Errorf("%s:\ngot  %v\nwant %v", what, got, want.Object)
	}
}

func withoutServerFields(obj *unstructured.Unstructured) fields {
	content := obj.DeepCopy().Object
	for _, name := range []string{
		"uid",
		"resourceVersion",
		"generation",
		"creationTimestamp",
		"managedFields",
	} {
		unstructured.RemoveNestedField(content, "metadata", name)
	}
	return content
}

// checkLifeCycle creates, updates and deletes a Widget that needs the default, one that does not,
// and one without a spec.
func (wc webhookCase) checkLifeCycle() {
	ctx, c := wc.Context(), wc.client
	for name, spec := range map[string]fields{
		"changed":   {wc.sizeField: int64(1000)},
		"unchanged": {wc.sizeField: int64(1000), "colour": "red"},
		"empty":     nil,
	} {
		name = wc.hook + "-" + name
		w, want := wc.widget(name, spec), wc.defaulted(name, spec)
		wc.checkWrite(name+": dry run", w, want, func() error { return c.Create(ctx, w, client.DryRunAll) })
		w = wc.widget(name, spec)
		wc.checkWrite(name+": create", w, want, func() error { return c.Create(ctx, w) })

		created := w.GetGeneration()
		wc.checkWrite(name+": the same again", w, want, func() error { return c.Update(ctx, w) })
		if w.GetGeneration() != created {
			wc.Errorf("%s: an update without a change made generation %d", name, w.GetGeneration())
		}

		w.Object["spec"] = fields{wc.sizeField: int64(2000)}
		want = wc.defaulted(name, fields{wc.sizeField: int64(2000)})
		wc.checkWrite(name+": update", w, want, func() error { return c.Update(ctx, w) })

		w.Object["status"], want.Object["status"] = fields{"ready": true}, fields{"ready": true}
		wc.checkWrite(name+": status", w, want, func() error { return c.Status().Update(ctx, w) })

		wc.checkRead(name+": delete as a dry run", w, want, func() error {
			return errors.Join(c.Delete(ctx, w.DeepCopy(), client.DryRunAll),
				c.Get(ctx, client.ObjectKeyFromObject(w), w))
		})
		wc.checkWrite(name+": delete", w, want, func() error { return c.Delete(ctx, w.DeepCopy()) })
		if err := c.Get(ctx, client.ObjectKeyFromObject(w), w); !apierrors.IsNotFound(err) {
			wc.Errorf("%s: after the deletion: got %v, want NotFound", name, err)
		}
	}
}

// checkDenials checks that validator can deny each verb.
func (wc webhookCase) checkDenials() {
	ctx, c := wc.Context(), wc.client
	expectDenied := func(err error, text string) {
		wc.Helper()
		if !apierrors.IsForbidden(err) || !strings.HasSuffix(err.Error(), "denied the request: "+text) {
			wc.Errorf("got %v, want a denial with %q", err, text)
		}
	}

	// It denies the name "plain".
	expectDenied(c.Create(ctx, wc.widget("plain", nil)), "not allowed")
	expectDenied(c.Create(ctx, wc.widget("plain", nil), client.DryRunAll), "not allowed")

	// It denies a negative size, and the deletion of a Widget with the label "keep".
	w := wc.widget("kept", nil)
	w.SetLabels(map[string]string{hookLabel: wc.hook, "keep": "yes"})
	must(wc.T, c.Create(ctx, w))
	negative := w.DeepCopy()
	negative.Object["spec"] = fields{"size": int64(-1)}
	expectDenied(c.Update(ctx, negative), "negative")
	expectDenied(c.Delete(ctx, w), "must not be deleted")

	w.SetLabels(nil)
	must(wc.T, c.Update(ctx, w))
	must(wc.T, c.Delete(ctx, w))
}

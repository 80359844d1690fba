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

// greyFromRaw is a raw handler that does what validator.Default does.
func greyFromRaw(_ context.Context, req admission.Request) admission.Response {
	var changed []byte
	if req.Operation != admissionv1.Delete {
		w := &unstructured.Unstructured{}
		err := json.Unmarshal(req.Object.Raw, w)
		if _, found, _ := unstructured.NestedString(w.Object, "spec", "colour"); err == nil && !found {
			err = unstructured.SetNestedField(w.Object, "grey", "spec", "colour")
		}
		if err == nil {
			changed, err = json.Marshal(w)
		}
		if err != nil {
			return admission.Errored(http.StatusBadRequest, err)
		}
	}
	return admission.PatchResponseFromRaw(req.Object.Raw, changed)
}

// untyped is validator for the deprecated functions.
type untyped struct{ typed validator }

func (u untyped) Default(ctx context.Context, obj runtime.Object) error {
	return u.typed.Default(ctx, obj.(*WidgetV1))
}

func (u untyped) ValidateCreate(ctx context.Context, obj runtime.Object) (admission.Warnings, error) {
	return u.typed.ValidateCreate(ctx, obj.(*WidgetV1))
}

func (u untyped) ValidateUpdate(ctx context.Context, old, obj runtime.Object) (admission.Warnings, error) {
	return u.typed.ValidateUpdate(ctx, old.(*WidgetV1), obj.(*WidgetV1))
}

func (u untyped) ValidateDelete(ctx context.Context, obj runtime.Object) (admission.Warnings, error) {
	return u.typed.ValidateDelete(ctx, obj.(*WidgetV1))
}

// TestPlainCases sends the everyday writes through each kind of webhook.
func TestPlainCases(t *testing.T) {
	scheme := newScheme()
	raw, defaulter, checker := admission.HandlerFunc(greyFromRaw), admission.WithDefaulter(scheme, validator{}), admission.WithValidator(scheme, validator{})
	mutating := map[string]admission.Handler{
		"raw":                  raw,
		"defaulter":            defaulter,
		"strict-defaulter":     admission.WithDefaulter(scheme, validator{}, admission.DefaulterRemoveUnknownOrOmitableFields),
		"deprecated-defaulter": admission.WithCustomDefaulter(scheme, &WidgetV1{}, untyped{}), //nolint:staticcheck // still supported
		"multi-mutating":       admission.MultiMutatingHandler(raw, defaulter, raw),
	}
	validating := map[string]admission.Handler{
		"validator":            checker,
		"deprecated-validator": admission.WithCustomValidator(scheme, &WidgetV1{}, untyped{}), //nolint:staticcheck // still supported
		"multi-validating":     admission.MultiValidatingHandler(checker, checker),
	}
	c := serveLabelled(t, labelledHooks{mutating: mutating, validating: validating})
	for _, hook := range slices.Sorted(maps.Keys(mutating)) {
		t.Run(hook, func(t *testing.T) {
			plainWrites{T: t, client: c, hook: hook, path: "/" + hook, version: "v1", unit: "size", colour: "grey"}.run()
		})
	}
	for _, hook := range slices.Sorted(maps.Keys(validating)) {
		t.Run(hook, func(t *testing.T) {
			p := plainWrites{T: t, client: c, hook: hook, path: "/" + hook, version: "v1", unit: "size"}
			p.run()
			p.denials()
		})
	}
	t.Run("conversion", func(t *testing.T) {
		p := plainWrites{T: t, client: c, hook: "none", path: "/convert", version: "v2", unit: "millis"}
		p.cachedReads = getsFromWatchCache(t)
		p.run()
	})
}

// getsFromWatchCache reports whether the API server has the feature ConsistentGetFromCache. It then
// gets single objects from its watch cache, where they are already converted.
func getsFromWatchCache(t *testing.T) bool {
	t.Helper()
	server, err := discovery.NewDiscoveryClientForConfigOrDie(config).ServerVersion()
	if err != nil {
		t.Fatal(err)
	}
	return version.MustParseGeneric(server.GitVersion).AtLeast(version.MajorMinor(1, 38))
}

// plainWrites writes widgets that one webhook is called for.
type plainWrites struct {
	*testing.T
	client     client.Client
	hook, path string
	version    string
	unit       string // the field for the size in this version
	colour     string // the default that the webhook sets, if any

	cachedReads bool // whether a request that only reads an object may do without the webhook
}

func (p plainWrites) widget(name string, spec fields) *unstructured.Unstructured {
	w := widget(p.version, name, maps.Clone(spec))
	if spec == nil {
		delete(w.Object, "spec")
	}
	w.SetLabels(map[string]string{hookLabel: p.hook})
	return w
}

// defaulted returns the widget that the server must make of this spec.
func (p plainWrites) defaulted(name string, spec fields) *unstructured.Unstructured {
	if p.colour != "" {
		with := fields{"colour": p.colour}
		maps.Copy(with, spec)
		spec = with
	} else if spec == nil && p.version == "v2" {
		spec = fields{} // the Go types always have a spec
	}
	return p.widget(name, spec)
}

// write checks that a write calls the webhook, and succeeds with the whole of want as its result.
func (p plainWrites) write(what string, got, want *unstructured.Unstructured, do func() error) {
	p.Helper()
	before := requests(p.T, p.path)
	if err := do(); err != nil {
		p.Fatalf("%s: %v", what, err)
	}
	eventually(p.T, what+" calls the webhook", func() error { // a request is counted after its response
		if requests(p.T, p.path) == before {
			return errors.New("it was not called")
		}
		return nil
	})
	p.compare(what, got, want)
}

// read is write for a request that only reads the stored object.
func (p plainWrites) read(what string, got, want *unstructured.Unstructured, do func() error) {
	p.Helper()
	if !p.cachedReads {
		p.write(what, got, want, do)
		return
	}
	if err := do(); err != nil {
		p.Fatalf("%s: %v", what, err)
	}
	p.compare(what, got, want)
}

func (p plainWrites) compare(what string, got, want *unstructured.Unstructured) {
	p.Helper()
	if got := withoutServerFields(got); !reflect.DeepEqual(got, want.Object) {
		p.Errorf("%s:\ngot  %v\nwant %v", what, got, want.Object)
	}
}

func withoutServerFields(obj *unstructured.Unstructured) fields {
	content := obj.DeepCopy().Object
	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"} {
		unstructured.RemoveNestedField(content, "metadata", name)
	}
	return content
}

func (p plainWrites) run() {
	ctx, c := p.Context(), p.client
	for name, spec := range map[string]fields{
		"changed":   {p.unit: int64(1000)},
		"unchanged": {p.unit: int64(1000), "colour": "red"},
		"empty":     nil,
	} {
		name = p.hook + "-" + name
		w, want := p.widget(name, spec), p.defaulted(name, spec)
		p.write(name+": dry run", w, want, func() error { return c.Create(ctx, w, client.DryRunAll) })
		w = p.widget(name, spec)
		p.write(name+": create", w, want, func() error { return c.Create(ctx, w) })

		created := w.GetGeneration()
		p.write(name+": the same again", w, want, func() error { return c.Update(ctx, w) })
		if w.GetGeneration() != created {
			p.Errorf("%s: an update without a change made generation %d", name, w.GetGeneration())
		}
		w.Object["spec"], want = fields{p.unit: int64(2000)}, p.defaulted(name, fields{p.unit: int64(2000)})
		p.write(name+": update", w, want, func() error { return c.Update(ctx, w) })
		w.Object["status"], want.Object["status"] = fields{"ready": true}, fields{"ready": true}
		p.write(name+": status", w, want, func() error { return c.Status().Update(ctx, w) })

		p.read(name+": delete as a dry run", w, want, func() error {
			return errors.Join(c.Delete(ctx, w.DeepCopy(), client.DryRunAll), c.Get(ctx, client.ObjectKeyFromObject(w), w))
		})
		p.write(name+": delete", w, want, func() error { return c.Delete(ctx, w.DeepCopy()) })
		if err := c.Get(ctx, client.ObjectKeyFromObject(w), w); !apierrors.IsNotFound(err) {
			p.Errorf("%s: after the deletion: %v", name, err)
		}
	}
}

// denials checks that validator can deny each verb.
func (p plainWrites) denials() {
	ctx, c := p.Context(), p.client
	denied := func(err error, text string) {
		p.Helper()
		if !apierrors.IsForbidden(err) || !strings.HasSuffix(err.Error(), "denied the request: "+text) {
			p.Errorf("got %v, want a denial with %q", err, text)
		}
	}
	denied(c.Create(ctx, p.widget("plain", nil)), "not allowed")
	denied(c.Create(ctx, p.widget("plain", nil), client.DryRunAll), "not allowed")
	w := p.widget("kept", nil)
	w.SetLabels(map[string]string{hookLabel: p.hook, "keep": "yes"})
	if err := c.Create(ctx, w); err != nil {
		p.Fatal(err)
	}
	negative := w.DeepCopy()
	negative.Object["spec"] = fields{"size": int64(-1)}
	denied(c.Update(ctx, negative), "negative")
	denied(c.Delete(ctx, w), "must not be deleted")
	w.SetLabels(nil)
	if err := errors.Join(c.Update(ctx, w), c.Delete(ctx, w)); err != nil {
		p.Error(err)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, manifest and applyConfig build the object a/x from YAML. cm returns a ConfigMap
// with the data {a: b}.

// Without WithReturnManagedFields, no response and no event has managedFields.
func TestManagedFieldsAreNotReturnedByDefault(t *testing.T) {
	ctx := t.Context()
	c := schemalessBuilder().WithServerBehaviour(InitialEvents, NoOpWrites).Build()
	results := map[string]runtime.Object{}
	applyLabel := func(value string, options ...client.ApplyOption) runtime.Object {
		obj := manifest(podKind, "metadata: {labels: {watched: "+value+"}}")
		must(t, c.Apply(ctx, client.ApplyConfigurationFromUnstructured(obj), append(options, ownerMe)...))
		return obj
	}

	results["Apply that creates"] = applyLabel("in")
	w, err := c.Watch(ctx, &corev1.PodList{}, client.MatchingLabels{"watched": "in"})
	must(t, err)
	results["Apply without a change"] = applyLabel("in")
	results["dry run"] = applyLabel("out", client.DryRunAll)
	results["Apply that leaves the watch"] = applyLabel("out")
	results["Apply that enters the watch"] = applyLabel("in")

	typedList := &corev1.PodList{}
	metadataList := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
	must(t, c.List(ctx, typedList))
	must(t, c.List(ctx, metadataList))
	pod := get[corev1.Pod](t, c, client.ObjectKey{Namespace: "a", Name: "x"})
	results["Get"] = pod
	results["typed List"] = typedList
	results["metadata List"] = metadataList
	results["unstructured List"] = mustList(t, c, podKind)

	must(t, c.Delete(ctx, pod))
	w.Stop()
	expect.Equal(t, "events", len(w.ResultChan()), 4) // initial, left, entered, deleted
	for i := range len(w.ResultChan()) {
		event := <-w.ResultChan()
		results[fmt.Sprint("event ", i)] = event.Object
	}

	for name, result := range results {
		if encoded := text(result); strings.Contains(encoded, "managedFields") {
			t.Errorf("%s: got %s, want no managedFields", name, encoded)
		}
	}
}

func TestPatchSeesManagedFieldsThatAreNotReturned(t *testing.T) {
	ctx, c := t.Context(), schemalessBuilder().Build()
	configMap := cm("a", "x")
	must(t, c.Create(ctx, configMap, ownerYou))

	rename := `[{"op":"replace","path":"/metadata/managedFields/0/manager","value":"renamed"}]`
	must(t, c.Patch(ctx, configMap, client.RawPatch(types.JSONPatchType, []byte(rename))))

	// A conflict reveals the manager's new name.
	err := c.Apply(ctx, applyConfig(configMapKind, "data: {a: other}"), ownerMe)
	expect.Equal(t, "error of Apply", fmt.Sprint(err),
		`Apply failed with 1 conflict: conflict with "renamed" using v1: .data.a`)
}

// The timestamps in managedFields must not turn a repeated write into a change.
func TestWritesThatChangeNothingKeepTheVersionLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const content = "spec: {nodeName: node}"
		c := schemalessBuilder().WithServerBehaviour(NoOpWrites).Build()

		for range 2 {
			must(t, c.Apply(t.Context(), applyConfig(podKind, content), ownerMe))
			must(t, c.Update(t.Context(), manifest(podKind, content), ownerYou))
			time.Sleep(time.Minute)
		}

		expect.Equal(t, "resourceVersion", storedJSON(t, c, podKind, "metadata.resourceVersion"), `"1"`)
	})
}

// Each case applies both a spec and a status. With a status subresource, only one of them counts.
func TestApplyOwnsOnlyWhatItMayWrite(t *testing.T) {
	tests := map[string]struct {
		kind       string
		toStatus   bool
		wantOwned  string
		wantStatus bool
	}{
		"no subresource":     {kind: customKind, wantOwned: `{"f:spec":{},"f:status":{}}`, wantStatus: true},
		"main resource":      {kind: podKind, wantOwned: `{"f:spec":{}}`, wantStatus: false},
		"status subresource": {kind: podKind, toStatus: true, wantOwned: `{"f:status":{}}`, wantStatus: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := schemalessBuilder().WithScheme(runtime.NewScheme()).WithReturnManagedFields().Build()
			obj := manifest(test.kind, "spec: 1, status: 2") // Without Go types, any values will do.
			config := client.ApplyConfigurationFromUnstructured(obj)

			if test.toStatus {
				must(t, c.Create(t.Context(), emptyManifest(test.kind)))
				must(t, c.Status().Apply(t.Context(), config, ownerMe))
			} else {
				must(t, c.Apply(t.Context(), config, ownerMe))
			}

			expectJSON(t, "owned fields", obj.GetManagedFields()[0].FieldsV1, test.wantOwned)
			expect.Equal(t, "the response has a status", obj.Object["status"] != nil, test.wantStatus)
		})
	}
}

// A custom kind has no schema, so its lists are atomic. Its metadata is still merged item by item.
func TestApplyMergesTheMetadataOfACustomKind(t *testing.T) {
	const template = `
  spec: {finalizers: [OWNER]},
  metadata: {
    labels: {OWNER: v}, annotations: {OWNER: v}, finalizers: [OWNER],
    ownerReferences: [
      {apiVersion: v1, kind: Pod, name: p, uid: OWNER, controller: false, blockOwnerDeletion: true}]}`
	goType := &corev1.Namespace{} // borrowed, because it has a list in its spec
	withType := runtime.NewScheme()
	withType.AddKnownTypeWithName(emptyManifest(customKind).GroupVersionKind(), goType)
	withType.AddTypeDefaultingFunc(goType, func(any) { t.Error("a defaulting function was called") })

	for name, s := range map[string]*runtime.Scheme{"typed": withType, "unstructured": runtime.NewScheme()} {
		t.Run(name, func(t *testing.T) {
			c := NewClientBuilder().WithScheme(s).Build()

			for _, owner := range []string{"one", "two"} {
				config := applyConfig(customKind, strings.ReplaceAll(template, "OWNER", owner))
				must(t, c.Apply(t.Context(), config, client.FieldOwner(owner), client.ForceOwnership))
			}

			got := &mustList(t, c, customKind).Items[0]
			expect.Equal(t, "labels", got.GetLabels(), map[string]string{"one": "v", "two": "v"})
			expect.Equal(t, "annotations", got.GetAnnotations(), map[string]string{"one": "v", "two": "v"})
			expect.Equal(t, "finalizers", got.GetFinalizers(), []string{"one", "two"})
			expect.Equal(t, "ownerReferences", len(got.GetOwnerReferences()), 2)
			expectJSON(t, "spec with an atomic list", got.Object["spec"], `{"finalizers":["two"]}`)
		})
	}
}

// A failingConverter is a TypeConverter that counts its calls and always fails. It is generic so as
// not to import structured-merge-diff, whose major version differs between k8s.io v0.37 and v0.38.
type failingConverter[Option, Value any] struct {
	message string
	calls   int
}

var deducedConverter = managedfields.NewDeducedTypeConverter()

// newFailingConverter uses its first argument only to infer the type parameters.
func newFailingConverter[Option, Value any](
	_ typeConverter[Option, Value], message string,
) *failingConverter[Option, Value] {
	return &failingConverter[Option, Value]{message: message}
}

func (c *failingConverter[Option, Value]) ObjectToTyped(runtime.Object, ...Option) (Value, error) {
	c.calls++
	var none Value
	return none, errors.New(c.message)
}

func (c *failingConverter[Option, Value]) TypedToObject(Value) (runtime.Object, error) {
	return nil, errors.New(c.message)
}

func TestApplyReturnsTheErrorOfTheFirstTypeConverter(t *testing.T) {
	c := NewClientBuilder().
		WithTypeConverters(newFailingConverter(deducedConverter, "first converter")).
		WithTypeConverters(newFailingConverter(deducedConverter, "second converter")).
		Build()

	err := c.Apply(t.Context(), applyConfig(podKind, ""), ownerMe)

	if !apierrors.IsInternalError(err) {
		t.Fatalf("got %v, want an InternalError", err)
	}
	expect.Contains(t, "error", err.Error(), "first converter")
}

// Computing managedFields is slow, so the client puts it off until an Apply needs them, or until
// more than maxPending writes have piled up.
func TestManagedFieldsAreComputedOnDemand(t *testing.T) {
	ctx := t.Context()
	spy := newFailingConverter(deducedConverter, "try the next converter")
	c := NewClientBuilder().WithTypeConverters(spy, deducedConverter).WithServerBehaviour(NoOpWrites).Build()
	configMap := cm("a", "x")
	must(t, c.Create(ctx, configMap, ownerYou)) // write 1

	for write := 2; write <= maxPending+2; write++ {
		spy.calls = 0
		must(t, c.Patch(ctx, configMap, mergePatch(fmt.Sprintf(`{"data":{"writes":"%d"}}`, write))))

		wantComputed := write == maxPending+1
		expect.Equal(t, fmt.Sprint("computed in write ", write), spy.calls > 0, wantComputed)
	}

	err := c.Apply(ctx, applyConfig(configMapKind, "data: {a: c}"), ownerMe)
	failsWith(t, "Apply of the field that write 1 owns", err, metav1.StatusReasonConflict)

	err = c.Apply(ctx, applyConfig(configMapKind, "data: {b: c}"), ownerMe)
	expect.ErrorIs(t, "Apply of a new field", err, nil)
}

// A Patch takes over the fields that it changes, so they stay when the next Apply omits them.
func TestEachPatchAfterAnApplyKeepsItsFields(t *testing.T) {
	ctx := t.Context()
	clients := map[string]client.Client{
		"managedFields computed on demand": schemalessBuilder().Build(),
		"managedFields computed at once":   schemalessBuilder().WithReturnManagedFields().Build(),
	}
	for name, c := range clients {
		must(t, c.Apply(ctx, applyConfig(configMapKind, "data: {a: mine, b: mine, c: mine}"), ownerMe))
		must(t, c.Patch(ctx, cm("a", "x"), mergePatch(`{"data":{"a":"yours"}}`), ownerYou))
		must(t, c.Patch(ctx, cm("a", "x"), mergePatch(`{"data":{"b":"yours"}}`), ownerYou))

		must(t, c.Apply(ctx, applyConfig(configMapKind, "data: {c: mine}"), ownerMe))

		expect.Equal(t, name, storedJSON(t, c, configMapKind, "data"), `{"a":"yours","b":"yours","c":"mine"}`)
	}
}

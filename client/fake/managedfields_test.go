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

func TestManagedFieldsAreNotReturnedByDefault(t *testing.T) {
	ctx, c := t.Context(), schemaless().WithServerBehaviour(InitialEvents, NoOpWrites).Build()
	var returned []runtime.Object
	apply := func(label string, options ...client.ApplyOption) {
		obj := manifest("v1 Pod", "metadata: {labels: {l: "+label+"}}")
		must(t, c.Apply(ctx, client.ApplyConfigurationFromUnstructured(obj), append(options, me)...))
		returned = append(returned, obj)
	}
	apply("a")
	w, err := c.Watch(ctx, &corev1.PodList{}, client.MatchingLabels{"l": "a"})
	must(t, err)
	apply("a")
	apply("b", client.DryRunAll)
	apply("b")
	apply("a")
	pods, partial := &corev1.PodList{}, &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
	must(t, c.List(ctx, pods))
	must(t, c.List(ctx, partial))
	pod := get[corev1.Pod](t, c, client.ObjectKey{Namespace: "a", Name: "x"})
	returned = append(returned, pod, pods, partial, listOf(t, c, "v1 Pod"))
	must(t, c.Delete(ctx, pod))

	w.Stop()
	expect.Equal(t, "events", len(w.ResultChan()), 4) // added, no longer selected, selected again, deleted

	for e := range w.ResultChan() {
		returned = append(returned, e.Object)
	}
	for i, obj := range returned {
		if strings.Contains(text(obj), "managedFields") {
			t.Errorf("result %d is %s, want no managedFields", i, text(obj))
		}
	}
}

func TestPatchSeesManagedFieldsThatAreNotReturned(t *testing.T) {
	ctx, c, obj := t.Context(), schemaless().Build(), cm("a", "x")
	must(t, c.Create(ctx, obj, you))
	rename := `[{"op":"replace","path":"/metadata/managedFields/0/manager","value":"renamed"}]`
	must(t, c.Patch(ctx, obj, client.RawPatch(types.JSONPatchType, []byte(rename))))

	err := c.Apply(ctx, configuration("v1 ConfigMap", "data: {a: other}"), me)

	expect.Equal(t, "apply", fmt.Sprint(err), `Apply failed with 1 conflict: conflict with "renamed" using v1: .data.a`)
}

func TestWritesThatChangeNothingKeepTheVersionLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), schemaless().WithServerBehaviour(NoOpWrites).Build()

		for range 2 {
			must(t, c.Apply(ctx, configuration("v1 Pod", scheduled), me))
			must(t, c.Update(ctx, manifest("v1 Pod", scheduled), you))
			time.Sleep(time.Minute)
		}

		expect.Equal(t, "resourceVersion", storedAt(t, c, "v1 Pod", "metadata.resourceVersion"), `"1"`)
	})
}

func TestApplyOwnsOnlyWhatItMayWrite(t *testing.T) {
	const content = "spec: 1, status: 2"
	for name, test := range map[string]struct{ kind, subresource, want string }{
		"kind without a status subresource": {kind: mouseKind, want: `{"f:spec":{},"f:status":{}}`},
		"kind with one":                     {kind: "v1 Pod", want: `{"f:spec":{}}`},
		"the status":                        {kind: "v1 Pod", subresource: "status", want: `{"f:status":{}}`},
	} {
		t.Run(name, func(t *testing.T) {
			c, obj := schemaless().WithScheme(runtime.NewScheme()).WithReturnManagedFields().Build(), manifest(test.kind, content)
			if test.subresource == "" {
				must(t, c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(obj), me))
			} else {
				must(t, c.Create(t.Context(), manifest(test.kind, "")))
				must(t, c.Status().Apply(t.Context(), client.ApplyConfigurationFromUnstructured(obj), me))
			}

			expect.Equal(t, "owned fields", text(obj.GetManagedFields()[0].FieldsV1), test.want)
			expect.Equal(t, "has a status", obj.Object["status"] != nil, strings.Contains(test.want, "status"))
		})
	}
}

func TestApplyMergesTheMetadataOfACustomKind(t *testing.T) {
	withType := runtime.NewScheme()
	withType.AddKnownTypeWithName(manifest(mouseKind, "").GroupVersionKind(), &corev1.Namespace{})
	withType.AddTypeDefaultingFunc(&corev1.Namespace{}, func(any) { t.Error("a defaulting function was called") })

	for name, s := range map[string]*runtime.Scheme{
		"typed":        withType,
		"unstructured": runtime.NewScheme(),
	} {
		t.Run(name, func(t *testing.T) {
			c := NewClientBuilder().WithScheme(s).Build()
			for _, owner := range []string{"one", "two"} {
				content := strings.ReplaceAll("spec: {finalizers: [$]}, metadata: {labels: {$: v}, annotations: {$: v}, finalizers: [$], "+
					"ownerReferences: [{apiVersion: v1, kind: Pod, name: p, uid: $, controller: false, blockOwnerDeletion: true}]}", "$", owner)
				must(t, c.Apply(t.Context(), configuration(mouseKind, content), client.FieldOwner(owner), client.ForceOwnership))
			}

			got := &listOf(t, c, mouseKind).Items[0]

			expect.Equal(t, "labels", got.GetLabels(), map[string]string{"one": "v", "two": "v"})
			expect.Equal(t, "annotations", got.GetAnnotations(), map[string]string{"one": "v", "two": "v"})
			expect.Equal(t, "finalizers", got.GetFinalizers(), []string{"one", "two"})
			expect.Equal(t, "ownerReferences", len(got.GetOwnerReferences()), 2)
			expect.Equal(t, "an atomic list", valueAt(got, "spec.finalizers"), `["two"]`)
		})
	}
}

// failingConverter knows no type.
type failingConverter[Option, Value any] struct {
	message string
	calls   int
}

var deduced = managedfields.NewDeducedTypeConverter()

func failingLike[Option, Value any](_ typeConverter[Option, Value], message string) *failingConverter[Option, Value] {
	return &failingConverter[Option, Value]{message: message}
}

func (c *failingConverter[Option, Value]) ObjectToTyped(runtime.Object, ...Option) (none Value, _ error) {
	c.calls++
	return none, errors.New(c.message)
}

func (c *failingConverter[Option, Value]) TypedToObject(Value) (runtime.Object, error) {
	return nil, errors.New(c.message)
}

func TestApplyReturnsTheErrorOfTheFirstTypeConverter(t *testing.T) {
	c := NewClientBuilder().WithTypeConverters(failingLike(deduced, "preferred")).WithTypeConverters(failingLike(deduced, "")).Build()

	err := c.Apply(t.Context(), configuration("v1 Pod", ""), me)

	if !apierrors.IsInternalError(err) || !strings.Contains(err.Error(), "preferred") {
		t.Errorf("got %v, want an InternalError of the preferred converter", err)
	}
}

func TestManagedFieldsAreComputedOnDemand(t *testing.T) {
	ctx, first, obj := t.Context(), failingLike(deduced, ""), cm("a", "x")
	c := NewClientBuilder().WithTypeConverters(first, managedfields.NewDeducedTypeConverter()).WithServerBehaviour(NoOpWrites).Build()
	must(t, c.Create(ctx, obj, you))

	for writes := 2; writes <= maxPending+2; writes++ {
		first.calls = 0
		must(t, c.Patch(ctx, obj, mergePatch(fmt.Sprintf(`{"data":{"writes":"%d"}}`, writes))))
		expect.Equal(t, fmt.Sprint("computed in write ", writes), first.calls > 0, writes == maxPending+1)
	}
	failsWith(t, "field of the first write", c.Apply(ctx, configuration("v1 ConfigMap", "data: {a: c}"), me), metav1.StatusReasonConflict)
	must(t, c.Apply(ctx, configuration("v1 ConfigMap", "data: {b: c}"), me))
}

func TestEachPatchAfterAnApplyKeepsItsFields(t *testing.T) {
	for name, b := range map[string]*ClientBuilder{"on demand": schemaless(), "at once": schemaless().WithReturnManagedFields()} {
		ctx, c := t.Context(), b.Build()
		must(t, c.Apply(ctx, configuration("v1 ConfigMap", "data: {a: mine, b: mine, c: mine}"), me))
		must(t, c.Patch(ctx, cm("a", "x"), mergePatch(`{"data":{"a":"yours"}}`), you))
		must(t, c.Patch(ctx, cm("a", "x"), mergePatch(`{"data":{"b":"yours"}}`), you))
		must(t, c.Apply(ctx, configuration("v1 ConfigMap", "data: {c: mine}"), me))
		expect.Equal(t, name, storedAt(t, c, "v1 ConfigMap", "data"), `{"a":"yours","b":"yours","c":"mine"}`)
	}
}

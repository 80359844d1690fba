// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// fakeBodyCases cover what a write to the fake client must send, and what it leaves in the caller's
// object.
func fakeBodyCases() []testCase {
	cases := inArea("fake client", []testCase{
		{name: "an apply with a missing or wrong kind", run: applyNeedsKind},
		{name: "an apply of an object that the client has returned", run: applyReturnedObject},
		{name: "the error of an apply without a kind", run: applyWithoutKindError,
			why: "an apply without apiVersion and kind is a BadRequest"},
		{name: "the kind of a typed object from a watch", run: kindInFakeWatch,
			why: "typed objects from a watch have no TypeMeta"},
		{name: "an unstructured custom resource that has a Go type", run: unstructuredStaysAsSent},
		{name: "an unstructured object with a status subresource", run: unstructuredGainsStatus,
			why: "Create and Update add no zero values to an unstructured object"},
		{name: "an empty map after a create", run: emptyMapAfterCreate,
			why: "an empty map or list with omitempty is nil after a write"},
		{name: "the error of a JSON patch has the path", run: patchErrorsNameCause},
	})
	return slices.Concat(cases, fakeSubresourceCases())
}

// forceApply applies a whole object with the deprecated patch client.Apply.
func forceApply(t *testing.T, c client.Client, obj client.Object, opts ...client.PatchOption) error {
	opts = append(opts, client.FieldOwner("me"), client.ForceOwnership)
	return c.Patch(t.Context(), obj, client.Apply, opts...) //nolint:staticcheck // programs still use it
}

// configMapWithKind returns the ConfigMap ns/a with this TypeMeta.
func configMapWithKind(apiVersion, kind string) *corev1.ConfigMap {
	cm := newConfigMap("ns", "a", nil)
	cm.APIVersion, cm.Kind = apiVersion, kind
	return cm
}

// applyNeedsKind checks that an apply needs the right apiVersion and kind, as it does on a server.
func applyNeedsKind(t *testing.T, o *outcome) {
	for _, test := range []struct {
		apiVersion, kind string
		wantAccepted     bool
	}{
		{apiVersion: "", kind: ""},
		{apiVersion: "v1", kind: ""},
		{apiVersion: "", kind: "ConfigMap"},
		{apiVersion: "v1", kind: "Secret"},
		{apiVersion: "v2", kind: "ConfigMap"},
		{apiVersion: "v1", kind: "ConfigMap", wantAccepted: true},
	} {
		err := forceApply(t, newFake().Build(), configMapWithKind(test.apiVersion, test.kind))
		o.expect(t, fmt.Sprintf("[%q %q] creates", test.apiVersion, test.kind), err == nil, test.wantAccepted)

		c := newFake().WithObjects(newConfigMap("ns", "a", nil)).Build()
		err = forceApply(t, c, configMapWithKind(test.apiVersion, test.kind))
		o.expect(t, "updates", err == nil, test.wantAccepted)
	}

	p := pod("ns", "a")
	c := newFake().WithObjects(p).Build()
	withoutKind := client.RawPatch(types.ApplyPatchType, []byte(`{"status":{"phase":"Running"}}`))
	err := c.Status().Patch(t.Context(), p, withoutKind, client.FieldOwner("me"), client.ForceOwnership)
	o.expect(t, "writes a status", err == nil, false)
}

// applyReturnedObject checks that every call but a dry run clears the TypeMeta of a typed object,
// so that a following apply fails.
func applyReturnedObject(t *testing.T, o *outcome) {
	ctx := t.Context()
	const accepted, rejected = true, false
	expectApplyAfter := func(name string, want bool, call func(client.Client, *corev1.ConfigMap) error) {
		c := newFake().WithObjects(configMapWithKind("v1", "ConfigMap")).Build()
		cm := configMapWithKind("v1", "ConfigMap")
		must(t, call(c, cm))
		o.expect(t, "accepted after "+name, forceApply(t, c, cm) == nil, want)
	}

	expectApplyAfter("get", rejected, func(c client.Client, cm *corev1.ConfigMap) error {
		return c.Get(ctx, objectKey("ns", "a"), cm)
	})
	expectApplyAfter("list", rejected, func(c client.Client, cm *corev1.ConfigMap) error {
		var list corev1.ConfigMapList
		must(t, c.List(ctx, &list))
		*cm = list.Items[0]
		return nil
	})
	expectApplyAfter("create", rejected, func(c client.Client, cm *corev1.ConfigMap) error {
		cm.Name = "b"
		return c.Create(ctx, cm)
	})
	expectApplyAfter("update", rejected, func(c client.Client, cm *corev1.ConfigMap) error {
		return c.Update(ctx, cm)
	})
	expectApplyAfter("apply", rejected, func(c client.Client, cm *corev1.ConfigMap) error {
		return forceApply(t, c, cm)
	})
	expectApplyAfter("dry update", accepted, func(c client.Client, cm *corev1.ConfigMap) error {
		return c.Update(ctx, cm, client.DryRunAll)
	})
	expectApplyAfter("dry apply", accepted, func(c client.Client, cm *corev1.ConfigMap) error {
		return forceApply(t, c, cm, client.DryRunAll)
	})
}

// applyWithoutKindError checks whether the error is that of a server, also in a dry run.
func applyWithoutKindError(t *testing.T, o *outcome) {
	err := forceApply(t, newFake().Build(), configMapWithKind("", ""))
	o.expect(t, "apply", err, perLibrary{upstream: "error", wherry: "BadRequest"})

	err = forceApply(t, newFake().Build(), configMapWithKind("", ""), client.DryRunAll)
	o.expect(t, "dry run", err, perLibrary{upstream: "ok", wherry: "BadRequest"})
}

// kindInFakeWatch checks whether the object of an event has its TypeMeta set.
func kindInFakeWatch(t *testing.T, o *outcome) {
	c := newFake().Build()
	events, err := c.Watch(contextWithTimeout(t), &corev1.ConfigMapList{})
	must(t, err)
	defer events.Stop()

	must(t, c.Create(t.Context(), newConfigMap("ns", "a", nil)))

	got := (<-events.ResultChan()).Object.(*corev1.ConfigMap)
	o.expect(t, "has a kind", got.Kind != "", perLibrary{upstream: true, wherry: false})
}

// lossyWidget changes JSON that passes through it: it adds zero values, drops "paused":false and
// unknown fields, and turns "1h" into "1h0m0s".
type lossyWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Selector *struct{}       `json:"selector"`
		Size     int64           `json:"size"`
		Paused   bool            `json:"paused,omitempty"`
		Timeout  metav1.Duration `json:"timeout"`
		Parts    []numberHolder  `json:"parts"`
	} `json:"spec"`
	Status numberHolder `json:"status"`
}

func (f *lossyWidget) DeepCopyObject() runtime.Object {
	c := *f
	c.ObjectMeta, c.Spec.Parts = *f.DeepCopy(), slices.Clone(f.Spec.Parts)
	return &c
}

// createThenUpdate writes an unstructured object twice, and returns the caller's object as JSON
// after each write.
func createThenUpdate(t *testing.T, c client.Client, apiVersion, kind, spec string) (created, updated string) {
	t.Helper()
	const format = `{"apiVersion":%q,"kind":%q,"metadata":{"namespace":"ns","name":"a"},"spec":%s}`
	obj := &unstructured.Unstructured{}
	must(t, obj.UnmarshalJSON(fmt.Appendf(nil, format, apiVersion, kind, spec)))

	must(t, c.Create(t.Context(), obj))
	created = toJSON(t, obj)
	must(t, c.Update(t.Context(), obj))
	return created, toJSON(t, obj)
}

// unstructuredStaysAsSent checks that the caller's object does not pass through the registered Go
// type.
func unstructuredStaysAsSent(t *testing.T, o *outcome) {
	for _, spec := range []string{
		`{"size":9007199254740993}`, // a float64 would round this
		`{"newer":1,"parts":[{}],"paused":false,"timeout":"1h"}`,
	} {
		c := fakeWithWidgetType(&lossyWidget{}).Build()
		created, updated := createThenUpdate(t, c, "example.com/v1", "Widget", spec)

		o.expect(t, "create", created, containing{spec})
		o.expect(t, "update", updated, containing{spec})
	}
}

// unstructuredGainsStatus checks whether an update adds the zero status of the Go type. Without it,
// the object's closing brace follows the spec.
func unstructuredGainsStatus(t *testing.T, o *outcome) {
	c := fakeWithWidgetType(&lossyWidget{}).WithStatusSubresource(&lossyWidget{}).Build()
	spec := `{"size":1}`
	created, updated := createThenUpdate(t, c, "example.com/v1", "Widget", spec)
	noStatus := containing{spec + "}"}
	o.expect(t, "create", created, noStatus)
	o.expect(t, "update", updated, perLibrary{upstream: containing{`"status":{"n":0}`}, wherry: noStatus})

	spec = `{"template":{"spec":{"containers":[{"name":"c"}]}}}`
	created, updated = createThenUpdate(t, newFake().Build(), "apps/v1", "Deployment", spec)
	noStatus = containing{spec + "}"}
	o.expect(t, "create", created, noStatus)
	o.expect(t, "update", updated, perLibrary{upstream: containing{`"status":{}`}, wherry: noStatus})
}

// emptyMapAfterCreate checks whether an empty map becomes nil, so that an assignment panics.
func emptyMapAfterCreate(t *testing.T, o *outcome) {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}, Data: map[string][]byte{}}
	must(t, newFake().Build().Create(t.Context(), secret))

	result := tried(func() { secret.Data["k"] = nil })
	o.expect(t, "assignment", result, perLibrary{upstream: "ok", wherry: "panic"})
}

// patchErrorsNameCause checks that the error of a patch says which part of it is wrong.
func patchErrorsNameCause(t *testing.T, o *outcome) {
	cm := newConfigMap("ns", "a", nil)
	c := newFake().WithObjects(cm).Build()

	const missingPath = "/metadata/labels/a"
	for _, op := range []string{"add", "replace", "remove", "test"} {
		patch := fmt.Appendf(nil, `[{"op":%q,"path":%q,"value":"b"}]`, op, missingPath)
		err := c.Patch(t.Context(), cm, client.RawPatch(types.JSONPatchType, patch))
		o.expect(t, op, strings.Contains(fmt.Sprint(err), missingPath), true)
	}

	unknownDirective := []byte(`{"metadata":{"ownerReferences":[{"$patch":"odd"}],"$patch":"odd"}}`)
	err := c.Patch(t.Context(), cm, client.RawPatch(types.StrategicMergePatchType, unknownDirective))
	o.expect(t, "a strategic patch has its cause", strings.Contains(fmt.Sprint(err), "odd"), true)
}

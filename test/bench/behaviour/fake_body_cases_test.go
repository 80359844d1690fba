// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// fakeBodyCases are about what a write must send, and what it leaves in the caller's object.
func fakeBodyCases() []testCase {
	return slices.Concat(fakeApplyKindCases(), fakeResponseCases(), fakeSubresourceCases())
}

// fakeApply applies a whole object.
func fakeApply(ctx context.Context, c client.Client, obj client.Object, opts ...client.PatchOption) error {
	return c.Patch(ctx, obj, client.Apply, append(opts, client.FieldOwner("me"), client.ForceOwnership)...) //nolint:staticcheck // programs still use it
}

func fakeApplyKindCases() []testCase {
	withKind := func(apiVersion, kind string) *corev1.ConfigMap {
		cm := newConfigMap("ns", "a", nil)
		cm.APIVersion, cm.Kind = apiVersion, kind
		return cm
	}
	return []testCase{
		faked("an apply with a missing or wrong kind", "", func(ctx context.Context, t *testing.T, o *outcome) {
			for _, given := range [][2]string{{"", ""}, {"v1", ""}, {"", "ConfigMap"}, {"v1", "Secret"}, {"v2", "ConfigMap"}, {"v1", "ConfigMap"}} {
				absent, present := newFake().Build(), newFake().WithObjects(withKind("", "")).Build()
				o.note(fmt.Sprintf("%q creates", given), fakeApply(ctx, absent, withKind(given[0], given[1])) == nil)
				o.note("updates", fakeApply(ctx, present, withKind(given[0], given[1])) == nil)
			}
			p := pod("ns", "a")
			c, patch := newFake().WithObjects(p).Build(), client.RawPatch(types.ApplyPatchType, []byte(`{"status":{"phase":"Running"}}`))
			o.note("writes a status", c.Status().Patch(ctx, p, patch, client.FieldOwner("me"), client.ForceOwnership) == nil)
		}),
		faked("an apply of an object that the client has returned", "", func(ctx context.Context, t *testing.T, o *outcome) {
			for _, before := range []struct {
				name string
				call func(c client.Client, cm *corev1.ConfigMap) error
			}{
				{"get", func(c client.Client, cm *corev1.ConfigMap) error { return c.Get(ctx, fakeKey, cm) }},
				{"list", func(c client.Client, cm *corev1.ConfigMap) error {
					var list corev1.ConfigMapList
					must(t, c.List(ctx, &list))
					*cm = list.Items[0]
					return nil
				}},
				{"create", func(c client.Client, cm *corev1.ConfigMap) error { cm.Name = "b"; return c.Create(ctx, cm) }},
				{"update", func(c client.Client, cm *corev1.ConfigMap) error { return c.Update(ctx, cm) }},
				{"apply", func(c client.Client, cm *corev1.ConfigMap) error { return fakeApply(ctx, c, cm) }},
				{"dry update", func(c client.Client, cm *corev1.ConfigMap) error { return c.Update(ctx, cm, client.DryRunAll) }},
				{"dry apply", func(c client.Client, cm *corev1.ConfigMap) error { return fakeApply(ctx, c, cm, client.DryRunAll) }},
			} {
				c, cm := newFake().WithObjects(withKind("v1", "ConfigMap")).Build(), withKind("v1", "ConfigMap")
				must(t, before.call(c, cm))
				o.note("accepted after "+before.name, fakeApply(ctx, c, cm) == nil)
			}
		}),
		faked("the error of an apply without a kind", "an apply without apiVersion and kind is a BadRequest", func(ctx context.Context, t *testing.T, o *outcome) {
			o.note("apply", fakeApply(ctx, newFake().Build(), withKind("", "")))
			o.note("dry run", fakeApply(ctx, newFake().Build(), withKind("", ""), client.DryRunAll))
		}),
		faked("the kind of a typed object from a watch", "typed objects from a watch have no TypeMeta", func(ctx context.Context, t *testing.T, o *outcome) {
			c := newFake().Build()
			w, err := c.Watch(soon(t, timeout), &corev1.ConfigMapList{})
			must(t, err)
			defer w.Stop()
			must(t, c.Create(ctx, withKind("", "")))
			o.note("has a kind", (<-w.ResultChan()).Object.(*corev1.ConfigMap).Kind != "")
		}),
	}
}

// fakeOptional has fields that its JSON adds, omits and spells in another way.
type fakeOptional struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Selector *struct{}       `json:"selector"`
		Size     int64           `json:"size"`
		Paused   bool            `json:"paused,omitempty"`
		Timeout  metav1.Duration `json:"timeout"`
		Parts    []fakeNumber    `json:"parts"`
	} `json:"spec"`
	Status fakeNumber `json:"status"`
}

func (f *fakeOptional) DeepCopyObject() runtime.Object {
	c := *f
	c.ObjectMeta, c.Spec.Parts = *f.DeepCopy(), slices.Clone(f.Spec.Parts)
	return &c
}

// fakeWrites creates and updates an unstructured object with the given spec, and notes all of it after each write.
func fakeWrites(t *testing.T, o *outcome, c client.Client, apiVersion, kind, spec string) {
	t.Helper()
	u := &unstructured.Unstructured{}
	must(t, u.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion":%q,"kind":%q,"metadata":{"namespace":"ns","name":"a"},"spec":%s}`, apiVersion, kind, spec)))
	note := func(verb string, err error) {
		must(t, err)
		data, err := json.Marshal(u)
		must(t, err)
		o.note(verb, string(data))
	}
	note("create", c.Create(t.Context(), u))
	note("update", c.Update(t.Context(), u))
}

func fakeResponseCases() []testCase {
	const asSent = "Create and Update add no zero values to an unstructured object"
	return []testCase{
		faked("an unstructured custom resource that has a Go type", "", func(_ context.Context, t *testing.T, o *outcome) {
			for _, spec := range []string{`{"size":9007199254740993}`, `{"paused":false,"timeout":"1h","parts":[{}],"newer":1}`} {
				fakeWrites(t, o, fakeWith(&fakeOptional{}).Build(), widgetKind.GroupVersion().String(), widgetKind.Kind, spec)
			}
		}),
		faked("an unstructured object with a status subresource", asSent, func(_ context.Context, t *testing.T, o *outcome) {
			c := fakeWith(&fakeOptional{}).WithStatusSubresource(&fakeOptional{}).Build()
			fakeWrites(t, o, c, widgetKind.GroupVersion().String(), widgetKind.Kind, `{"size":1}`)
			fakeWrites(t, o, newFake().Build(), "apps/v1", "Deployment", `{"template":{"spec":{"containers":[{"name":"c"}]}}}`)
		}),
		faked("an empty map after a create", "an empty map or list with omitempty is nil after a write", func(ctx context.Context, t *testing.T, o *outcome) {
			s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}, Data: map[string][]byte{}}
			must(t, newFake().Build().Create(ctx, s))
			o.note("assignment", tried(func() { s.Data["k"] = nil }))
		}),
		faked("the error of a JSON patch has the path", "", func(ctx context.Context, t *testing.T, o *outcome) {
			cm := newConfigMap("ns", "a", nil)
			c := newFake().WithObjects(cm).Build()
			for _, op := range []string{"add", "replace", "remove", "test"} {
				err := c.Patch(ctx, cm, client.RawPatch(types.JSONPatchType, fmt.Appendf(nil, `[{"op":%q,"path":"/metadata/labels/a","value":"b"}]`, op)))
				o.note(op, strings.Contains(fmt.Sprint(err), "/metadata/labels/a"))
			}
			err := c.Patch(ctx, cm, client.RawPatch(types.StrategicMergePatchType, []byte(`{"metadata":{"ownerReferences":[{"$patch":"odd"}],"$patch":"odd"}}`)))
			o.note("a strategic patch has its cause", strings.Contains(fmt.Sprint(err), "odd"))
		}),
	}
}

func fakeSubresourceCases() []testCase {
	return []testCase{
		faked("updates of ephemeralcontainers and finalize", "updates of the subresources ephemeralcontainers and finalize are stored", func(ctx context.Context, t *testing.T, o *outcome) {
			p := pod("ns", "a")
			ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns"}, Spec: corev1.NamespaceSpec{Finalizers: []corev1.FinalizerName{"kubernetes"}}}
			c := newFake().WithObjects(p, ns).Build()
			p.Spec.EphemeralContainers, ns.Spec.Finalizers = make([]corev1.EphemeralContainer, 1), nil
			must(t, c.SubResource("ephemeralcontainers").Update(ctx, p))
			must(t, c.SubResource("finalize").Update(ctx, ns))
			must(t, c.Get(ctx, fakeKey, p))
			must(t, c.Get(ctx, client.ObjectKeyFromObject(ns), ns))
			o.note("ephemeral containers", len(p.Spec.EphemeralContainers))
			o.note("finalizers", ns.Spec.Finalizers)
		}),
		faked("a binding, a read of the status and a patch of a scale", "you can create a pod's binding, Get the status subresource, and patch a scale with a Scale as the body", func(ctx context.Context, t *testing.T, o *outcome) {
			p, rs := pod("ns", "a"), replicaSet("ns", "a")
			c := newFake().WithObjects(p, rs).Build()
			o.note("binding", c.SubResource("binding").Create(ctx, p, &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Target: corev1.ObjectReference{Name: "node"}}))
			o.note("status", c.SubResource("status").Get(ctx, p, &corev1.Pod{}))
			patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":7}}`))
			o.note("scale", c.SubResource("scale").Patch(ctx, rs, patch, client.WithSubResourceBody(&autoscalingv1.Scale{})))
			var now appsv1.ReplicaSet
			must(t, c.Get(ctx, fakeKey, &now))
			o.note("scaled", now.Spec.Replicas != nil && *now.Spec.Replicas == 7)
		}),
	}
}

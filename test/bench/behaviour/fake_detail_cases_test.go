// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// FakeParts is what several kinds may share by embedding it.
type FakeParts struct {
	Spec   fakeNumber `json:"spec"`
	Status fakeNumber `json:"status"`
}

type fakeNumber struct {
	N int `json:"n"`
}

// fakeEmbedder has its spec and status in an embedded struct.
type fakeEmbedder struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	FakeParts         `json:",inline"`
}

func (e *fakeEmbedder) DeepCopyObject() runtime.Object {
	return &fakeEmbedder{e.TypeMeta, *e.DeepCopy(), e.FakeParts}
}

// fakeWrapper and fakeListWrapper embed the unstructured types.
type (
	fakeWrapper     struct{ unstructured.Unstructured }
	fakeListWrapper struct{ unstructured.UnstructuredList }
)

var fakeKey = types.NamespacedName{Namespace: "ns", Name: "a"}

// fakeWith returns a builder whose scheme has only the kind Widget, with the Go type of obj.
func fakeWith(obj runtime.Object) *fake.ClientBuilder {
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind, obj)
	return fake.NewClientBuilder().WithScheme(s)
}

// fakeStored reads an object again and returns all of it as JSON.
func fakeStored(t *testing.T, c client.Client, obj client.Object) string {
	t.Helper()
	must(t, c.Get(t.Context(), fakeKey, obj))
	data, err := json.Marshal(obj)
	must(t, err)
	return string(data)
}

func fakeTypeCases() []testCase {
	return []testCase{
		faked("a status in an embedded struct", "", func(ctx context.Context, t *testing.T, o *outcome) {
			e := &fakeEmbedder{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
			c := fakeWith(e).WithObjects(e).WithStatusSubresource(e).Build()
			e.Spec.N, e.Status.N = 1, 1
			o.note("status update", c.Status().Update(ctx, e))
			o.note("stored", fakeStored(t, c, e))
			e.Spec.N, e.Status.N = 2, 2
			o.note("update", c.Update(ctx, e))
			o.note("stored", fakeStored(t, c, e))
			o.note("status patch", c.Status().Patch(ctx, e, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"n":3},"status":{"n":3}}`))))
			o.note("stored", fakeStored(t, c, e))
		}),
		faked("types that embed Unstructured", "", func(ctx context.Context, t *testing.T, o *outcome) {
			c, w := newFake().Build(), &fakeWrapper{*widget("ns", "a")}
			must(t, c.Create(ctx, widget("ns", "a")))
			o.note("stored", fakeStored(t, c, w))
			list := &fakeListWrapper{}
			list.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("WidgetList"))
			must(t, c.List(ctx, &list.UnstructuredList)) // controller-runtime registers the kind of the list here
			list.Items = nil
			o.note("list", c.List(ctx, list))
			o.note("items", named(list.Items))
		}),
		faked("a kind that is registered as metadata", "", func(ctx context.Context, t *testing.T, o *outcome) {
			c := fakeWith(&metav1.PartialObjectMetadata{}).WithObjects(widget("ns", "a")).Build()
			o.note("stored", fakeStored(t, c, widget("", "")))
		}),
		faked("an apply with defaulting functions in the scheme", "", func(ctx context.Context, t *testing.T, o *outcome) {
			c := newFake().Build()
			c.Scheme().AddTypeDefaultingFunc(&corev1.ConfigMap{}, func(obj any) { obj.(*corev1.ConfigMap).Immutable = new(true) })
			o.note("apply", c.Apply(ctx, applied("ns", "1"), client.FieldOwner("me")))
			o.note("stored", fakeStored(t, c, &corev1.ConfigMap{}))
		}),
		faked("a subresource of an aggregated API", "", func(ctx context.Context, t *testing.T, o *outcome) {
			e := &fakeEmbedder{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
			c := fakeWith(e).WithObjects(e).WithStatusSubresource(e).Build()
			e.Spec.N, e.Status.N = 1, 1
			o.note("update", c.SubResource("progress").Update(ctx, e))
			o.note("patch", c.SubResource("binding").Patch(ctx, e, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"n":2}}`))))
			o.note("stored", fakeStored(t, c, e))
		}),
	}
}

func fakeWriteCases() []testCase {
	return []testCase{
		faked("an apply patch in YAML, without a name", "", func(ctx context.Context, t *testing.T, o *outcome) {
			c := newFake().Build()
			for _, value := range []string{"created", "changed"} {
				patch := client.RawPatch(types.ApplyPatchType, []byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: ns}\ndata:\n  key: "+value))
				o.note(value, c.Patch(ctx, newConfigMap("ns", "a", nil), patch, client.FieldOwner("me")))
				var cm corev1.ConfigMap
				o.note("get", c.Get(ctx, fakeKey, &cm))
				o.note("data", cm.Data)
			}
		}),
		faked("the last finalizer of a scheduled pod", "", func(ctx context.Context, t *testing.T, o *outcome) {
			running := pod("ns", "a")
			running.Spec.NodeName, running.Finalizers = "node", []string{"example.com/f"}
			terminating := running.DeepCopy()
			terminating.Name, terminating.DeletionTimestamp = "b", new(metav1.Now())
			c := newFake().WithObjects(running, terminating).Build()
			must(t, c.Delete(ctx, running))
			for _, p := range []*corev1.Pod{running, terminating} {
				must(t, c.Get(ctx, client.ObjectKeyFromObject(p), p))
				o.note("has a grace period", p.DeletionGracePeriodSeconds != nil)
				p.Finalizers = nil
				o.note("update", c.Update(ctx, p))
				o.note("get", c.Get(ctx, client.ObjectKeyFromObject(p), p))
			}
		}),
		faked("writes to a scale without a body", "", func(ctx context.Context, t *testing.T, o *outcome) {
			rs := replicaSet("ns", "a")
			c := newFake().WithObjects(rs).Build()
			o.note("update", c.SubResource("scale").Update(ctx, rs))
			o.note("strategic patch", c.SubResource("scale").Patch(ctx, rs, client.RawPatch(types.StrategicMergePatchType, []byte(`{"spec":{"replicas":7}}`))))
			o.note("stored", fakeStored(t, c, &appsv1.ReplicaSet{}))
		}),
	}
}

// fakeServerCases are those in which Wherry's fake client answers as a server and a live client do.
func fakeServerCases() []testCase {
	return []testCase{
		faked("a context that has ended", "a call with a context that has ended fails", func(ctx context.Context, t *testing.T, o *outcome) {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			o.note("create", newFake().Build().Create(ctx, newConfigMap("ns", "a", nil)))
		}),
		faked("an update of a custom resource without a version", "a write of a custom resource without a resourceVersion is Invalid", func(ctx context.Context, t *testing.T, o *outcome) {
			c := newFake().Build()
			must(t, c.Create(ctx, widget("ns", "a")))
			o.note("update", c.Update(ctx, widget("ns", "a")))
			o.note("patch", c.Patch(ctx, widget("ns", "a"), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"resourceVersion":null}}`))))
		}),
		faked("the status of an autoscaler", "all versions of a built-in kind have the status subresource", func(ctx context.Context, t *testing.T, o *outcome) {
			hpa := &autoscalingv2.HorizontalPodAutoscaler{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
			o.note("status update", newFake().WithObjects(hpa).Build().Status().Update(ctx, hpa))
		}),
		faked("the parent of a scale", "do not change the parent object that you pass", func(ctx context.Context, t *testing.T, o *outcome) {
			rs, scale := replicaSet("ns", "a"), &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: 7}}
			o.note("update", newFake().WithObjects(rs).Build().SubResource("scale").Update(ctx, rs, client.WithSubResourceBody(scale)))
			o.note("parent has the replicas", rs.Spec.Replicas != nil && *rs.Spec.Replicas == 7)
		}),
		faked("delete a collection by a field", "field selectors also apply to DeleteAllOf and watches", func(ctx context.Context, t *testing.T, o *outcome) {
			c := newFake().WithObjects(newConfigMap("ns", "a", nil)).Build()
			o.note("delete", c.DeleteAllOf(ctx, &corev1.ConfigMap{}, client.InNamespace("ns"), client.MatchingFields{"metadata.name": "b"}))
			o.note("get", c.Get(ctx, fakeKey, &corev1.ConfigMap{}))
		}),
	}
}

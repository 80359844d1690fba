// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	appsapply "k8s.io/client-go/applyconfigurations/apps/v1"
	scaleapply "k8s.io/client-go/applyconfigurations/autoscaling/v1"
	"k8s.io/client-go/kubernetes/scheme"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/controller-runtime/pkg/webhook/authentication"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)

// detailCases have what signatures do not show: bytes, dynamic types, and what is written into arguments.
func detailCases() []testCase {
	return slices.Concat(byteCases(), appliedBodyCases(), sharedInformerCases(), enqueueCases(), clusterCases(), strictFakeCases())
}

func byteCases() []testCase {
	posted := func(name, why, contentType, body string, h http.Handler) testCase {
		return hooked("bytes: "+name, why, func(_ *testing.T, o *outcome) {
			status, b := asked(h, contentType, []byte(body))
			o.note("status", status)
			o.note("ends with a newline", bytes.HasSuffix(b, []byte("}\n")))
		})
	}
	const convert = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","desiredAPIVersion":"example.com/v1"}}`
	converter := conversion.NewWebhookHandler(runtime.NewScheme(), conversion.NewRegistry())
	return []testCase{
		{"client", "bytes of patches", "", func(t *testing.T, o *outcome) {
			before := pod("ns", "a")
			before.Labels, before.Finalizers = map[string]string{"z": "1"}, []string{"z", "y", "a"}
			before.Spec.Volumes = []corev1.Volume{{Name: "z"}, {Name: "y"}, {Name: "a"}}
			after := pod("ns", "a")
			after.Labels, after.Annotations, after.Finalizers = map[string]string{"a": "<1>"}, map[string]string{"b": "2"}, []string{"a"}
			after.Spec.Volumes = []corev1.Volume{{Name: "a", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
			after.Spec.ActiveDeadlineSeconds = new(int64(1<<53 + 1))
			for _, patch := range []client.Patch{client.MergeFrom(before), client.StrategicMergeFrom(before)} {
				data, err := patch.Data(after)
				must(t, err)
				o.note(string(patch.Type()), string(data))
			}
		}},
		{"client", "a strategic patch that orders finalizers", "a strategic merge patch has the order of finalizers exactly if they have changed", func(t *testing.T, o *outcome) {
			before, after := pod("ns", "a"), pod("ns", "a")
			before.Finalizers, after.Finalizers = []string{"b", "a"}, []string{"a", "b"}
			data, err := client.StrategicMergeFrom(before).Data(after)
			must(t, err)
			o.note("patch", string(data))
		}},
		{"client", "paging options of a watch", "", func(_ *testing.T, o *outcome) {
			raw := (&client.ListOptions{Limit: 1, Continue: "x", Raw: &metav1.ListOptions{Watch: true}}).AsListOptions()
			o.note("limit and token", fmt.Sprintf("%d %q", raw.Limit, raw.Continue))
		}},
		posted("admission", "", "application/json", string(review(admissionv1.Create, aConfigMap, "")),
			handled(func(context.Context, admission.Request) admission.Response { return admission.Allowed("") })),
		posted("token review", "", "application/json", `{"spec":{"token":"t"}}`, &authentication.Webhook{
			Handler: authentication.HandlerFunc(func(context.Context, authentication.Request) authentication.Response {
				return authentication.Response{}
			}),
		}),
		posted("conversion", "", "application/json", convert, converter),
		posted("conversion without a content type", "", "", convert, converter),
		posted("conversion with another content type", "invalid requests get status 400, 408, 413 or 415", "text/plain", convert, converter),
	}
}

func appliedBodyCases() []testCase {
	apply := func(t *testing.T, c client.Client, ns, subresource string, body runtime.ApplyConfiguration) *appsapply.ReplicaSetApplyConfiguration {
		must(t, c.Create(t.Context(), replicaSet(ns, subresource)))
		parent := appsapply.ReplicaSet(subresource, ns)
		must(t, c.SubResource(subresource).Apply(t.Context(), parent, &client.SubResourceApplyOptions{SubResourceBody: body}, client.FieldOwner("me"), client.ForceOwnership))
		return parent
	}
	three := func() *scaleapply.ScaleApplyConfiguration {
		return scaleapply.Scale().WithSpec(scaleapply.ScaleSpec().WithReplicas(3))
	}
	updatesParent := func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
		parent := apply(t, c, ns, "scale", three())
		o.note("has the scale", parent.ResourceVersion != nil && parent.Spec != nil && *parent.Spec.Replicas == 3)
		parent = apply(t, c, ns, "status", appsapply.ReplicaSet("status", ns).WithStatus(appsapply.ReplicaSetStatus().WithReplicas(2)))
		o.note("has the status", parent.ResourceVersion != nil && parent.Status != nil && *parent.Status.Replicas == 2)
	}
	return []testCase{
		live("apply with a body updates the parent", "", updatesParent),
		faked("apply with a body updates the parent", "", func(_ context.Context, t *testing.T, o *outcome) { updatesParent(t, o, newFake().Build(), "ns") }),
		live("apply of a scale: parent and body", "the body gets the response, and the parent keeps its kind", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			body := three()
			o.note("parent", *apply(t, c, ns, "scale", body).Kind)
			o.note("body is filled", body.Status != nil)
		}),
	}
}

func sharedInformerCases() []testCase {
	everywhere := func(_ string, opts *cache.Options) { opts.DefaultNamespaces = nil }
	return []testCase{
		cached("client-go's listers and indexes", "", everywhere, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			informer, err := c.GetInformer(t.Context(), &corev1.ConfigMap{})
			must(t, err)
			shared, ok := informer.(toolscache.SharedIndexInformer)
			if !ok {
				t.Fatalf("%T is not a SharedIndexInformer", informer)
			}
			must(t, shared.AddIndexers(toolscache.Indexers{"x": func(obj any) ([]string, error) {
				cm := obj.(*corev1.ConfigMap)
				return []string{cm.Namespace + cm.Labels["x"]}, nil
			}}))
			var listed []*corev1.ConfigMap
			within(timeout, func() bool { // the first list can be a little old
				listed, err = corelisters.NewConfigMapLister(shared.GetIndexer()).ConfigMaps(ns).List(labels.Everything())
				return err != nil || len(listed) == 3
			})
			o.note("lister", fmt.Sprint(len(listed), err))
			indexed, err := shared.GetIndexer().ByIndex("x", ns+"1")
			o.note("index", fmt.Sprint(len(indexed), err))
			obj, _, err := shared.GetStore().GetByKey(ns + "/a")
			o.note("store", fmt.Sprintf("%T %v", obj, err))
		}),
		cached("TypeMeta in events", "typed objects in events have their TypeMeta", nil, func(t *testing.T, o *outcome, c cache.Cache, _ string) {
			for _, f := range forms {
				informer, err := c.GetInformer(t.Context(), f.obj("", ""))
				must(t, err)
				var kinds sequence
				_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
					kinds.add("[" + obj.(client.Object).GetObjectKind().GroupVersionKind().Kind + "]")
				}})
				must(t, err)
				within(timeout, func() bool { return kinds.len() == 3 })
				o.note(f.name, kinds.String())
			}
		}),
	}
}

// failingMapper cannot reach the server.
type failingMapper struct{ meta.RESTMapper }

func (failingMapper) RESTMapping(schema.GroupKind, ...string) (*meta.RESTMapping, error) {
	return nil, errors.New("no connection")
}

func enqueueCases() []testCase {
	owners := func(t *testing.T, mapper meta.RESTMapper, apiVersion string) []string {
		p := pod("ns", "p")
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: "ReplicaSet", Name: "r"}}
		var q added
		handler.EnqueueRequestForOwner(scheme.Scheme, mapper, &appsv1.ReplicaSet{}).Create(t.Context(), event.CreateEvent{Object: p}, &q)
		return q.what
	}
	next := func(name, why string, fill func(q priorityqueue.PriorityQueue[string])) testCase {
		return testCase{"controller", "queue: " + name, why, func(t *testing.T, o *outcome) {
			q := priorityqueue.New[string](uniqueName(t))
			defer q.ShutDown()
			fill(q)
			key, _ := q.Get()
			o.note("next", key)
		}}
	}
	return []testCase{
		{"controller", "handler: the apiVersion of an owner", "", func(t *testing.T, o *outcome) {
			mapper := newClient(t).RESTMapper()
			for _, apiVersion := range []string{"apps/v1", "apps/v1/x", "v1"} {
				o.note(apiVersion, owners(t, mapper, apiVersion))
			}
		}},
		{"controller", "handler: an owner in a removed version", "an owner is queued even if its reference has a removed version", func(t *testing.T, o *outcome) {
			o.note("queued", owners(t, newClient(t).RESTMapper(), "apps/v1beta1"))
		}},
		{"controller", "handler: the mapper fails", "while discovery fails, an owner is queued in the namespace of its object", func(t *testing.T, o *outcome) {
			o.note("queued", owners(t, failingMapper{}, "apps/v1"))
		}},
		next("a key is added while it runs", "", func(q priorityqueue.PriorityQueue[string]) {
			q.Add("a")
			q.Get()
			q.Add("a")
			q.Add("b")
			q.Done("a")
		}),
		next("a delayed key is added", "a delayed key does not pass keys that were ready before it", func(q priorityqueue.PriorityQueue[string]) {
			q.AddAfter("a", time.Hour)
			q.Add("b")
			q.Add("a")
		}),
	}
}

// awaitedCache records calls of WaitForCacheSync.
type awaitedCache struct {
	informertest.FakeInformers
	awaited atomic.Bool
}

func (c *awaitedCache) WaitForCacheSync(context.Context) bool {
	c.awaited.Store(true)
	return true
}

func clusterCases() []testCase {
	return []testCase{
		managed("the user agent in its config", "", nil, func(t *testing.T, o *outcome, mgr manager.Manager) {
			other, err := cluster.New(server)
			must(t, err)
			o.note("manager has one", mgr.GetConfig().UserAgent != "")
			o.note("cluster has one", other.GetConfig().UserAgent != "")
		}),
		managed("a cluster is added after the start", "", nil, func(t *testing.T, o *outcome, mgr manager.Manager) {
			start(t, mgr)
			startedSoon(t, mgr.Elected())
			var c awaitedCache
			other, err := cluster.New(server, func(opts *cluster.Options) {
				opts.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return &c, nil }
			})
			must(t, err)
			must(t, mgr.Add(other))
			o.note("WaitForCacheSync is called", within(timeout, c.awaited.Load))
		}),
	}
}

func strictFakeCases() []testCase {
	with := func(name, why string, run func(ctx context.Context, o *outcome, c client.Client, rs *appsv1.ReplicaSet)) testCase {
		return faked(name, why, func(ctx context.Context, t *testing.T, o *outcome) {
			c, rs := newFake().WithReturnManagedFields().Build(), replicaSet("ns", "a")
			rs.Finalizers = []string{"example.com/f"}
			must(t, c.Create(ctx, rs))
			run(ctx, o, c, rs)
		})
	}
	return []testCase{
		with("a locked patch of an absent object", "", func(ctx context.Context, o *outcome, c client.Client, _ *appsv1.ReplicaSet) {
			for _, rs := range []*appsv1.ReplicaSet{replicaSet("ns", "absent"), replicaSet("ns", "a")} {
				patch := client.MergeFromWithOptions(rs.DeepCopy(), client.MergeFromWithOptimisticLock{})
				o.note(rs.Name, c.Patch(ctx, rs, patch))
				o.note("its status", c.Status().Patch(ctx, rs, patch))
			}
		}),
		with("a stale dry run", "a dry run has the result and the errors of the write", func(ctx context.Context, o *outcome, c client.Client, rs *appsv1.ReplicaSet) {
			rs.ResourceVersion = "7"
			o.note("update", c.Update(ctx, rs, client.DryRunAll))
		}),
		with("a stale scale", "the resourceVersion of a scale is checked", func(ctx context.Context, o *outcome, c client.Client, rs *appsv1.ReplicaSet) {
			scale := &autoscalingv1.Scale{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "7"}}
			o.note("update", c.SubResource("scale").Update(ctx, rs, client.WithSubResourceBody(scale)))
		}),
		with("a changed deletionTimestamp", "setting a deletionTimestamp is Invalid, and changing one is ignored", func(ctx context.Context, o *outcome, c client.Client, rs *appsv1.ReplicaSet) {
			patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"deletionTimestamp":"2020-01-01T00:00:00Z"}}`))
			o.note("set", c.Patch(ctx, rs, patch))
			o.note("delete", c.Delete(ctx, rs))
			o.note("change", c.Patch(ctx, rs, patch))
		}),
		with("empty managedFields", "an update with empty managedFields keeps them", func(ctx context.Context, o *outcome, c client.Client, _ *appsv1.ReplicaSet) {
			cm := newConfigMap("ns", "a", nil)
			o.note("create", c.Create(ctx, cm))
			cm.ManagedFields = []metav1.ManagedFieldsEntry{}
			o.note("update", c.Update(ctx, cm))
			o.note("get", c.Get(ctx, client.ObjectKeyFromObject(cm), cm))
			o.note("entries", len(cm.ManagedFields))
		}),
		with("a scale with another owner", "applying a scale can conflict", func(ctx context.Context, o *outcome, c client.Client, _ *appsv1.ReplicaSet) {
			o.note("first", c.Apply(ctx, appsapply.ReplicaSet("b", "ns").WithSpec(appsapply.ReplicaSetSpec().WithReplicas(1)), client.FieldOwner("other")))
			body := &client.SubResourceApplyOptions{SubResourceBody: scaleapply.Scale().WithSpec(scaleapply.ScaleSpec().WithReplicas(9))}
			o.note("second", c.SubResource("scale").Apply(ctx, appsapply.ReplicaSet("b", "ns"), body, client.FieldOwner("me")))
		}),
		with("list by name", "metadata.name needs no index", func(ctx context.Context, o *outcome, c client.Client, _ *appsv1.ReplicaSet) {
			o.note("list", c.List(ctx, &appsv1.ReplicaSetList{}, client.MatchingFields{"metadata.name": "a"}))
		}),
		with("a wrong body for the token of an absent account", "", func(ctx context.Context, o *outcome, c client.Client, rs *appsv1.ReplicaSet) {
			o.note("create", c.SubResource("token").Create(ctx, &corev1.ServiceAccount{}, rs))
		}),
		faked("AddIndex behind an interceptor", "", func(_ context.Context, _ *testing.T, o *outcome) {
			c := interceptor.NewClient(newFake().Build(), interceptor.Funcs{})
			o.note("add", fake.AddIndex(c, &corev1.Pod{}, "x", func(client.Object) []string { return nil }))
		}),
	}
}

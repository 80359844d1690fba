// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestSpecifiedMethods calls each method that the client must have, and checks which reads go to the cache.
func TestSpecifiedMethods(t *testing.T) {
	config := harness.Start(t, &envtest.Environment{})
	mgr, err := manager.New(config, manager.Options{Scheme: scheme.Scheme, Metrics: metricsserver.Options{BindAddress: "0"}})
	must(t, err)
	t.Run("reads", func(t *testing.T) { testReads(t, config, mgr) })

	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- mgr.Start(ctx) }()
	defer func() { stop(); must(t, <-stopped) }()
	if !mgr.GetCache().WaitForCacheSync(ctx) {
		t.Fatal("the cache has not started")
	}
	t.Run("writes", func(t *testing.T) { testWrites(t, mgr.GetClient()) })
	t.Run("wrappers", func(t *testing.T) {
		c, err := client.New(config, client.Options{DryRun: new(true), FieldOwner: "me", FieldValidation: metav1.FieldValidationStrict})
		must(t, err)
		pod := newPod("dry")
		must(t, c.Create(ctx, pod))
		if err := c.Get(ctx, client.ObjectKeyFromObject(pod), &corev1.Pod{}); !apierrors.IsNotFound(err) || pod.ManagedFields[0].Manager != "me" {
			t.Errorf("after a dry run: %v, fields %v", err, pod.ManagedFields)
		}
		unknownField := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Namespace", "colour": "red"}}
		unknownField.SetName("red")
		if err := c.Create(ctx, unknownField); !apierrors.IsBadRequest(err) {
			t.Errorf("an unknown field: %v", err)
		}
	})
}

// testReads needs a manager that has not started: reads that reach its cache fail.
func testReads(t *testing.T, config *rest.Config, mgr manager.Manager) {
	alone, err := cluster.New(config)
	must(t, err)
	with := func(o client.CacheOptions) client.Reader {
		o.Reader, o.EnableReadYourWritesConsistency = mgr.GetCache(), new(false)
		c, err := client.New(config, client.Options{Cache: &o})
		must(t, err)
		return c
	}
	for name, c := range map[string]struct {
		reader              client.Reader
		typed, unstructured bool // from the cache
	}{
		"manager":      {mgr.GetClient(), true, false},
		"cluster":      {alone.GetClient(), true, false},
		"API reader":   {mgr.GetAPIReader(), false, false},
		"DisableFor":   {with(client.CacheOptions{DisableFor: []client.Object{&corev1.Namespace{}}}), false, false},
		"Unstructured": {with(client.CacheOptions{Unstructured: true}), true, true},
	} {
		want := func(cached bool, read string, err error) {
			if _, got := errors.AsType[*cache.ErrCacheNotStarted](err); got != cached || !cached && err != nil {
				t.Errorf("%s, %s: %v; want it from the cache: %t", name, read, err, cached)
			}
		}
		key, u := client.ObjectKey{Name: "default"}, &unstructured.Unstructured{}
		u.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
		want(c.typed, "Get", c.reader.Get(t.Context(), key, &corev1.Namespace{}))
		want(c.typed, "List", c.reader.List(t.Context(), &corev1.NamespaceList{}))
		want(c.unstructured, "unstructured Get", c.reader.Get(t.Context(), key, u))
	}
}

func testWrites(t *testing.T, c client.Client) {
	ctx, pod := t.Context(), newPod("p")
	kind, err := c.GroupVersionKindFor(pod)
	must(t, err)
	mapping, err := c.RESTMapper().RESTMapping(kind.GroupKind())
	must(t, err)
	if namespaced, err := c.IsObjectNamespaced(pod); err != nil || !namespaced || !c.Scheme().Recognizes(kind) || mapping.Resource.Resource != "pods" {
		t.Errorf("%v is %v, namespaced: %t, %v", kind, mapping.Resource, namespaced, err)
	}
	for _, p := range []*corev1.Pod{pod, newPod("evicted"), newPod("last")} {
		must(t, c.Create(ctx, p))
	}
	pod.Labels = map[string]string{"updated": "yes"}
	must(t, c.Update(ctx, pod))
	before := pod.DeepCopy()
	pod.Labels["patched"] = "yes"
	must(t, c.Patch(ctx, pod, client.MergeFrom(before)))
	pod.Status.Reason = "updated"
	must(t, c.Status().Update(ctx, pod))
	before = pod.DeepCopy()
	pod.Status.Message = "patched"
	must(t, c.Status().Patch(ctx, pod, client.StrategicMergeFrom(before)))
	must(t, c.Apply(ctx, corev1ac.Pod("p", "default").WithLabels(map[string]string{"applied": "yes"}), client.FieldOwner("me")))
	must(t, c.Status().Apply(ctx, corev1ac.Pod("p", "default").WithStatus(corev1ac.PodStatus().WithNominatedNodeName("applied")), client.FieldOwner("me")))
	var got corev1.Pod
	must(t, c.Get(ctx, client.ObjectKeyFromObject(pod), &got))
	if s := got.Status; len(got.Labels) != 3 || s.Reason != "updated" || s.Message != "patched" || s.NominatedNodeName != "applied" {
		t.Errorf("labels %v, status %+v", got.Labels, s)
	}

	wantLeft := func(want int, err error) {
		t.Helper()
		var list corev1.PodList
		if err := errors.Join(err, c.List(ctx, &list)); err != nil || len(list.Items) != want {
			t.Errorf("%d pods are left, want %d: %v", len(list.Items), want, err)
		}
	}
	wantLeft(2, c.Delete(ctx, pod))
	wantLeft(1, c.SubResource("eviction").Create(ctx, newPod("evicted"), &policyv1.Eviction{}))
	wantLeft(0, c.DeleteAllOf(ctx, &corev1.Pod{}, client.InNamespace("default")))
	must(t, client.IgnoreNotFound(c.Delete(ctx, pod)))
}

func newPod(name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "image"}}},
	}
}

var must = harness.Must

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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestSpecifiedMethods calls each method that the client must have, and checks which reads go to
// the cache.
func TestSpecifiedMethods(t *testing.T) {
	config := harness.Start(t, &envtest.Environment{})
	mgr, err := manager.New(config, manager.Options{
		Scheme:  scheme.Scheme,
		Metrics: metricsserver.Options{BindAddress: "0"},
	})
	must(t, err)
	t.Run("reads", func(t *testing.T) { testReads(t, config, mgr) })

	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- mgr.Start(ctx) }()
	defer func() {
		stop()
		must(t, <-stopped)
	}()
	if !mgr.GetCache().WaitForCacheSync(ctx) {
		t.Fatal("the cache has not started")
	}
	t.Run("writes", func(t *testing.T) { testWrites(t, mgr.GetClient()) })
	t.Run("wrappers", func(t *testing.T) { testClientOptions(t, config) })
}

// testClientOptions checks that DryRun, FieldOwner and FieldValidation reach the server.
func testClientOptions(t *testing.T, config *rest.Config) {
	c, err := client.New(config, client.Options{
		DryRun:          new(true),
		FieldOwner:      "me",
		FieldValidation: metav1.FieldValidationStrict,
	})
	must(t, err)

	pod := newPod("dry")
	must(t, c.Create(t.Context(), pod))
	expect.Equal(t, "field manager", pod.ManagedFields[0].Manager, "me")
	err = c.Get(t.Context(), client.ObjectKeyFromObject(pod), &corev1.Pod{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("Get after a dry run: got %v, want NotFound", err)
	}

	unknownField := &unstructured.Unstructured{
		Object: map[string]any{"apiVersion": "v1", "kind": "Namespace", "colour": "red"},
	}
	unknownField.SetName("red")
	if err := c.Create(t.Context(), unknownField); !apierrors.IsBadRequest(err) {
		t.Errorf("Create with an unknown field: got %v, want BadRequest", err)
	}
}

// testReads checks which reads go to the cache. The manager has not started, so exactly those fail
// with ErrCacheNotStarted.
func testReads(t *testing.T, config *rest.Config, mgr manager.Manager) {
	plainCluster, err := cluster.New(config)
	must(t, err)
	clientWith := func(o client.CacheOptions) client.Reader {
		o.Reader, o.EnableReadYourWritesConsistency = mgr.GetCache(), new(false)
		c, err := client.New(config, client.Options{Cache: &o})
		must(t, err)
		return c
	}
	tests := map[string]struct {
		reader             client.Reader
		cachesTyped        bool
		cachesUnstructured bool
	}{
		"manager":    {reader: mgr.GetClient(), cachesTyped: true},
		"cluster":    {reader: plainCluster.GetClient(), cachesTyped: true},
		"API reader": {reader: mgr.GetAPIReader()},
		"DisableFor": {
			reader: clientWith(client.CacheOptions{DisableFor: []client.Object{&corev1.Namespace{}}}),
		},
		"Unstructured": {
			reader:             clientWith(client.CacheOptions{Unstructured: true}),
			cachesTyped:        true,
			cachesUnstructured: true,
		},
	}
	for name, test := range tests {
		expectCached := func(read string, err error, want bool) {
			t.Helper()
			_, cached := errors.AsType[*cache.ErrCacheNotStarted](err)
			expect.Equal(t, name+": "+read+" uses the cache", cached, want)
			if !cached {
				expect.ErrorIs(t, name+": "+read, err, nil)
			}
		}
		ctx, key := t.Context(), client.ObjectKey{Name: "default"}
		untyped := &unstructured.Unstructured{}
		untyped.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))

		expectCached("Get", test.reader.Get(ctx, key, &corev1.Namespace{}), test.cachesTyped)
		expectCached("List", test.reader.List(ctx, &corev1.NamespaceList{}), test.cachesTyped)
		expectCached("unstructured Get", test.reader.Get(ctx, key, untyped), test.cachesUnstructured)
	}
}

// testWrites uses each write method once. The cached client must show the result at once.
func testWrites(t *testing.T, c client.Client) {
	ctx, pod := t.Context(), newPod("p")
	kind, err := c.GroupVersionKindFor(pod)
	must(t, err)
	mapping, err := c.RESTMapper().RESTMapping(kind.GroupKind())
	must(t, err)
	namespaced, err := c.IsObjectNamespaced(pod)
	must(t, err)
	expect.Equal(t, "resource", mapping.Resource.Resource, "pods")
	expect.Equal(t, "Pods are namespaced", namespaced, true)
	expect.Equal(t, "the scheme has Pod", c.Scheme().Recognizes(kind), true)

	for _, p := range []*corev1.Pod{pod, newPod("evicted"), newPod("last")} {
		must(t, c.Create(ctx, p))
	}

	// Each write sets a field of its own.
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

	withLabel := corev1ac.Pod("p", "default").WithLabels(map[string]string{"applied": "yes"})
	must(t, c.Apply(ctx, withLabel, client.FieldOwner("me")))
	status := corev1ac.PodStatus().WithNominatedNodeName("applied")
	must(t, c.Status().Apply(ctx, corev1ac.Pod("p", "default").WithStatus(status), client.FieldOwner("me")))

	var got corev1.Pod
	must(t, c.Get(ctx, client.ObjectKeyFromObject(pod), &got))
	expect.Equal(t, "labels", got.Labels, map[string]string{
		"updated": "yes",
		"patched": "yes",
		"applied": "yes",
	})
	expect.Equal(t, "status.reason", got.Status.Reason, "updated")
	expect.Equal(t, "status.message", got.Status.Message, "patched")
	expect.Equal(t, "status.nominatedNodeName", got.Status.NominatedNodeName, "applied")

	countPods := func() int {
		var list corev1.PodList
		must(t, c.List(ctx, &list))
		return len(list.Items)
	}
	must(t, c.Delete(ctx, pod))
	expect.Equal(t, "pods after Delete", countPods(), 2)
	must(t, c.SubResource("eviction").Create(ctx, newPod("evicted"), &policyv1.Eviction{}))
	expect.Equal(t, "pods after the eviction", countPods(), 1)
	must(t, c.DeleteAllOf(ctx, &corev1.Pod{}, client.InNamespace("default")))
	expect.Equal(t, "pods after DeleteAllOf", countPods(), 0)
	must(t, client.IgnoreNotFound(c.Delete(ctx, pod)))
}

func newPod(name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "image"}}},
	}
}

var must = harness.Must

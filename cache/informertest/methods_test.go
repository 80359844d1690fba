// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package informertest_test

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

var podKind = corev1.SchemeGroupVersion.WithKind("Pod")

// errorOf returns only the error of a call with two results.
func errorOf[T any](_ T, err error) error { return err }

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func indexByName(obj client.Object) []string { return []string{obj.GetName()} }

// The Error field alone decides whether these methods fail, even if the cache is not synced.
func TestMethodsReturnTheConfiguredError(t *testing.T) {
	ctx, pod := t.Context(), &corev1.Pod{}
	for _, configuredErr := range []error{nil, errors.New("boom")} {
		fake := &informertest.FakeInformers{Error: configuredErr, Synced: new(false)}

		errsByMethod := map[string]error{
			"GetInformer":         errorOf(fake.GetInformer(ctx, pod)),
			"GetInformerForKind":  errorOf(fake.GetInformerForKind(ctx, podKind)),
			"FakeInformerFor":     errorOf(fake.FakeInformerFor(ctx, pod)),
			"FakeInformerForKind": errorOf(fake.FakeInformerForKind(ctx, podKind)),
			"IndexField":          fake.IndexField(ctx, pod, "name", indexByName),
			"Start":               fake.Start(ctx),
			"Get":                 fake.Get(ctx, client.ObjectKey{}, pod),
			"List":                fake.List(ctx, &corev1.PodList{}),
		}

		for method, err := range errsByMethod {
			expect.ErrorIs(t, method, err, configuredErr)
		}
	}
}

func TestObjectWithoutAKindIsRefused(t *testing.T) {
	schemes := map[string]*runtime.Scheme{"default scheme": nil, "empty scheme": runtime.NewScheme()}
	objects := map[string]*unstructured.Unstructured{"nil object": nil, "empty object": {}}
	for schemeName, scheme := range schemes {
		for objectName, obj := range objects {
			t.Run(schemeName+"/"+objectName, func(t *testing.T) {
				fake := &informertest.FakeInformers{Scheme: scheme}

				_, getErr := fake.GetInformer(t.Context(), obj)
				_, fakeErr := fake.FakeInformerFor(t.Context(), obj)
				removeErr := fake.RemoveInformer(t.Context(), obj)

				expect.Equal(t, "GetInformer fails", getErr != nil, true)
				expect.Equal(t, "FakeInformerFor fails", fakeErr != nil, true)
				expect.Equal(t, "RemoveInformer fails", removeErr != nil, true)
				expect.Equal(t, "number of informers", len(fake.InformersByGVK), 0)
			})
		}
	}
}

// An informer that is not synced is also stopped, so that a controller does not wait for it.
func TestSyncedAppliesToNewInformers(t *testing.T) {
	tests := map[string]struct {
		synced     *bool
		wantSynced bool
	}{
		"unset": {wantSynced: true},
		"true":  {synced: new(true), wantSynced: true},
		"false": {synced: new(false), wantSynced: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			fake := &informertest.FakeInformers{Synced: tc.synced}

			informer, err := fake.GetInformer(t.Context(), &corev1.Pod{})
			requireNoError(t, err)

			expect.Equal(t, "WaitForCacheSync", fake.WaitForCacheSync(t.Context()), tc.wantSynced)
			expect.Equal(t, "HasSynced", informer.HasSynced(), tc.wantSynced)
			expect.Equal(t, "IsStopped", informer.IsStopped(), !tc.wantSynced)
		})
	}
}

func TestEachKindKeepsItsInformerUntilItIsRemoved(t *testing.T) {
	type customInformer struct{ toolscache.SharedIndexInformer }
	podInformer := customInformer{controllertest.NewFakeInformer()}
	fake := &informertest.FakeInformers{
		InformersByGVK: map[schema.GroupVersionKind]toolscache.SharedIndexInformer{podKind: podInformer},
	}
	nodeInformer, err := fake.FakeInformerForKind(t.Context(), corev1.SchemeGroupVersion.WithKind("Node"))
	requireNoError(t, err)

	// An informer that the test has supplied is returned as it is, but not as a FakeInformer.
	gotForPods, err := fake.GetInformer(t.Context(), &corev1.Pod{})
	requireNoError(t, err)
	expect.Equal(t, "pods have the supplied informer", gotForPods == podInformer, true)
	_, err = fake.FakeInformerFor(t.Context(), &corev1.Pod{})
	expect.Contains(t, "error of FakeInformerFor", fmt.Sprint(err), "not a FakeInformer")

	// Removing one kind leaves the other alone.
	requireNoError(t, fake.RemoveInformer(t.Context(), &corev1.Pod{}))
	gotForNodes, err := fake.FakeInformerFor(t.Context(), &corev1.Node{})
	requireNoError(t, err)
	expect.Equal(t, "nodes have the same informer as before", gotForNodes == nodeInformer, true)
	expect.Equal(t, "number of informers", len(fake.InformersByGVK), 1)
}

// Several controllers that share a fake may add the same index. A nil function adds no index.
func TestIndexFieldMayBeRepeated(t *testing.T) {
	fake := &informertest.FakeInformers{}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web"}}

	requireNoError(t, fake.IndexField(t.Context(), pod, "name", nil))
	requireNoError(t, fake.IndexField(t.Context(), pod, "name", indexByName))
	requireNoError(t, fake.IndexField(t.Context(), pod, "name", indexByName))

	informer, err := fake.FakeInformerFor(t.Context(), pod)
	requireNoError(t, err)
	informer.Add(pod)
	keys, err := informer.GetIndexer().IndexKeys("field:name", "web")
	requireNoError(t, err)
	expect.Equal(t, "keys in the index", keys, []string{"web"})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover WithObjectTracker, which stores objects in an ObjectTracker of client-go.
// cm(namespace, name) returns a ConfigMap, and manifest builds the object a/x from YAML.

type gvr = schema.GroupVersionResource

// A failingTracker returns errInjected from one of its calls. That call still takes effect.
type failingTracker struct {
	clienttesting.ObjectTracker
	callsUntilFailure int // 1 makes the next call fail, and 0 none
}

// countCall returns errInjected if this is the failing call, and otherwise err.
func (f *failingTracker) countCall(err error) error {
	f.callsUntilFailure--
	if f.callsUntilFailure == 0 {
		return errInjected
	}
	return err
}

func (f *failingTracker) Add(obj runtime.Object) error {
	return f.countCall(f.ObjectTracker.Add(obj))
}

func (f *failingTracker) Get(r gvr, ns, name string, _ ...metav1.GetOptions) (runtime.Object, error) {
	obj, err := f.ObjectTracker.Get(r, ns, name)
	return obj, f.countCall(err)
}

func (f *failingTracker) List(
	r gvr, kind schema.GroupVersionKind, ns string, _ ...metav1.ListOptions,
) (runtime.Object, error) {
	list, err := f.ObjectTracker.List(r, kind, ns)
	return list, f.countCall(err)
}

func (f *failingTracker) Watch(gvr, string, ...metav1.ListOptions) (watch.Interface, error) {
	return watch.NewEmptyWatch(), f.countCall(nil)
}

func (f *failingTracker) Create(r gvr, obj runtime.Object, ns string, _ ...metav1.CreateOptions) error {
	return f.countCall(f.ObjectTracker.Create(r, obj, ns))
}

func (f *failingTracker) Update(r gvr, obj runtime.Object, ns string, _ ...metav1.UpdateOptions) error {
	return f.countCall(f.ObjectTracker.Update(r, obj, ns))
}

func (f *failingTracker) Delete(r gvr, ns, name string, _ ...metav1.DeleteOptions) error {
	return f.countCall(f.ObjectTracker.Delete(r, ns, name))
}

// A method of the client can call the tracker several times. This test lets the first of those
// calls fail, then the second, and so on until the method ends before it reaches the failure.
func TestEachErrorOfATrackerReachesTheCaller(t *testing.T) {
	terminatingPod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{ // Its eviction takes two writes.
		Namespace: "a", Name: "x",
		DeletionTimestamp: new(metav1.Now()), DeletionGracePeriodSeconds: new(int64(30)),
	}}
	for _, method := range allMethods {
		for failingCall := 1; ; failingCall++ {
			tracker := &failingTracker{ObjectTracker: newTracker()}
			c := builderWithWorkloads().WithObjectTracker(tracker).WithServerBehaviour(Namespaces).Build()
			must(t, tracker.Update(corev1.SchemeGroupVersion.WithResource("pods"), terminatingPod, "a"))
			tracker.callsUntilFailure = failingCall

			err := callMethod(t.Context(), c, method, callOptions{owner: "me"})

			callsMade := failingCall - tracker.callsUntilFailure
			if callsMade == 0 {
				t.Errorf("%s did not call the tracker", method)
			}
			if callsMade < failingCall {
				expect.ErrorIs(t, method+" without a failure", err, nil)
				break
			}
			expect.ErrorIs(t, fmt.Sprintf("%s when call %d fails", method, failingCall), err, errInjected)
		}
	}
}

// A clientset may share the tracker, so the client must neither add nor remove a TypeMeta there.
func TestTrackerKeepsTheTypeMetaOfEachObject(t *testing.T) {
	preloaded := cm("a", "preloaded")
	preloaded.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
	tracker := newTracker()
	c := NewClientBuilder().WithObjectTracker(tracker).WithObjects(preloaded).Build()
	created, custom := cm("a", "created"), widget("a", "created")
	must(t, c.Create(t.Context(), created))
	must(t, c.Create(t.Context(), custom))

	tests := map[string]struct {
		obj      client.Object
		wantKind string
	}{
		"typed, with a TypeMeta":    {obj: preloaded, wantKind: "ConfigMap"},
		"typed, without a TypeMeta": {obj: created, wantKind: ""},
		"unstructured":              {obj: custom, wantKind: "Widget"},
	}
	for name, test := range tests {
		must(t, c.Update(t.Context(), test.obj))

		gvk, err := c.GroupVersionKindFor(test.obj)
		must(t, err)
		resource, _ := meta.UnsafeGuessKindToResource(gvk)
		stored, err := tracker.Get(resource, "a", test.obj.GetName())
		must(t, err)
		expect.Equal(t, name, stored.GetObjectKind().GroupVersionKind().Kind, test.wantKind)
	}
}

// Build must also store unusual objects, including those that the tracker's Add cannot handle.
func TestTrackerTakesEachObjectOfTheBuilder(t *testing.T) {
	badManagedFields := cm("a", "managed")
	badManagedFields.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "invalid"}}
	trackerWithoutTypes := clienttesting.NewObjectTracker(runtime.NewScheme(), nil)
	tests := map[string]struct {
		tracker clienttesting.ObjectTracker
		obj     client.Object
	}{
		"invalid managedFields":       {tracker: newTracker(), obj: badManagedFields},
		"irregular plural":            {tracker: newTracker(), obj: emptyManifest(customKind)},
		"type that the tracker lacks": {tracker: trackerWithoutTypes, obj: cm("a", "x")},
	}
	for name, test := range tests {
		c := NewClientBuilder().
			WithObjectTracker(test.tracker).
			WithRESTMapper(customKindMapper(meta.RESTScopeNamespace)).
			WithObjects(test.obj).
			Build()

		expect.Equal(t, name+": the object exists", exists(t, c, test.obj), true)
	}
}

func TestTrackerManagesTheFieldsOfCreatedObjectsOnly(t *testing.T) {
	tracker := clienttesting.NewFieldManagedObjectTracker(scheme.Scheme, nil, deducedConverter)
	countManagers := func(name string) int {
		stored, err := tracker.Get(corev1.SchemeGroupVersion.WithResource("configmaps"), "a", name)
		must(t, err)
		return len(stored.(client.Object).GetManagedFields())
	}

	c := NewClientBuilder().WithObjectTracker(tracker).WithObjects(cm("a", "preloaded")).Build()
	must(t, c.Create(t.Context(), cm("a", "created")))

	expect.Equal(t, "managers of the preloaded object", countManagers("preloaded"), 0)
	expect.Equal(t, "managers of the created object", countManagers("created"), 1)
}

// A tracker neither sorts nor filters, so the client must do both.
func TestTrackerIsListedInOrderAndWatchedWithSelectors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClientBuilder().WithObjectTracker(newTracker()).Build()
		w, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"metadata.name": "b"})
		must(t, err)

		for _, name := range []string{"d", "b", "c", "a"} {
			must(t, c.Create(t.Context(), cm("ns", name)))
		}
		expect.Equal(t, "listed names", listNames(t, c, configMapKind), "a b c d")

		must(t, c.Update(t.Context(), cm("ns", "b")))
		must(t, c.Delete(t.Context(), cm("ns", "b")))
		synctest.Wait()
		expect.Equal(t, "events as name@version", bufferedEvents(w), "ADDED b@1, MODIFIED b@2, DELETED b@2")
	})
}

// A collidingTracker pretends that the first name that it is asked for is taken.
type collidingTracker struct {
	clienttesting.ObjectTracker
	takenName string
}

func (c *collidingTracker) Get(r gvr, ns, name string, _ ...metav1.GetOptions) (runtime.Object, error) {
	c.takenName = cmp.Or(c.takenName, name)
	if name == c.takenName {
		return cm(ns, name), nil
	}
	return c.ObjectTracker.Get(r, ns, name)
}

// If a generated name is taken, Create tries another. It shortens a prefix that is too long.
func TestGeneratedNameIsUnused(t *testing.T) {
	const maxLength, suffixLength = 63, 5
	tracker := &collidingTracker{ObjectTracker: newTracker()}
	c := NewClientBuilder().WithObjectTracker(tracker).Build()
	configMap := cm("a", "")
	configMap.GenerateName = strings.Repeat("x", maxLength-suffixLength+1)

	must(t, c.Create(t.Context(), configMap))

	if configMap.Name == tracker.takenName {
		t.Errorf("got the name %q, which is taken", configMap.Name)
	}
	expect.Equal(t, "length of the name", len(configMap.Name), maxLength)
	expect.Equal(t, "the ConfigMap exists", exists(t, c, configMap), true)
}

func TestTrackerIsSparedAWriteThatChangesNothing(t *testing.T) {
	const initialVersion = "999"
	obj := cm("a", "x")
	c := schemalessBuilder().WithObjectTracker(newTracker()).WithServerBehaviour(NoOpWrites).WithObjects(obj).Build()

	must(t, c.Update(t.Context(), obj))

	expect.Equal(t, "resourceVersion", obj.ResourceVersion, initialVersion)
}

// A test may add unstructured objects to the tracker directly. The client converts them to their Go
// types, and reports those that do not fit.
func TestUnstructuredObjectsOfATrackerAreReadAsTyped(t *testing.T) {
	ctx, tracker := t.Context(), newTracker()
	c := NewClientBuilder().WithObjectTracker(tracker).Build()

	must(t, tracker.Add(manifest(configMapKind, "data: {k: v}")))
	typed := cm("a", "x") // has other data, which Get must replace
	must(t, c.Get(ctx, client.ObjectKeyFromObject(typed), typed))
	expectJSON(t, "ConfigMap", typed, `{"metadata":{"name":"x","namespace":"a"},"data":{"k":"v"}}`)

	w, err := c.Watch(ctx, &corev1.PodList{})
	must(t, err)
	malformed := manifest(podKind, "spec: 5")
	must(t, tracker.Add(malformed))
	event := <-w.ResultChan()
	expect.Equal(t, "event for a malformed Pod", event.Type, watch.Error)

	errByMethod := map[string]error{
		"Watch":         apierrors.FromObject(event.Object),
		"Get":           c.Get(ctx, client.ObjectKeyFromObject(malformed), &corev1.Pod{}),
		"status.Get":    c.SubResource("status").Get(ctx, malformed, &corev1.Pod{}),
		"status.Update": c.Status().Update(ctx, emptyManifest(podKind)),
	}
	for method, err := range errByMethod {
		expect.Contains(t, "error of "+method, fmt.Sprint(err), "cannot unmarshal")
	}
}

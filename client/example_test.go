// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"context"
	"fmt"
	"log"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

var ctx = context.Background()

// web is the key of the only pod on the examples' server.
var web = client.ObjectKey{Namespace: "default", Name: "web"}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// newClient returns a client for the examples' server.
func newClient(options client.Options) client.Client {
	c, err := client.New(newExampleServer().Config(), options)
	must(err)
	return c
}

// readWeb reads the pod without printing the request.
func readWeb() *corev1.Pod {
	c, err := client.New(newQuietServer().Config(), client.Options{})
	must(err)
	pod := &corev1.Pod{}
	must(c.Get(ctx, web, pod))
	return pod
}

func ExampleNew() {
	c, err := client.New(newExampleServer().Config(), client.Options{})
	must(err)
	pod := &corev1.Pod{}
	must(c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "web"}, pod))
	fmt.Println("on node", pod.Spec.NodeName)
	// Output:
	// GET /api/v1/namespaces/default/pods/web
	// on node n1
}

func ExampleOptions() {
	c := newClient(client.Options{FieldOwner: "my-operator", FieldValidation: metav1.FieldValidationStrict, DryRun: new(true)})
	must(c.Update(ctx, &corev1.Pod{Namespace: "default", Name: "web"}))
	// Output:
	// PUT /api/v1/namespaces/default/pods/web?dryRun=All&fieldManager=my-operator&fieldValidation=Strict {"kind":"Pod","apiVersion":"v1","metadata":{"name":"web","namespace":"default"},"spec":{"containers":null},"status":{}}
}

func ExampleNewWithWatch() {
	c, err := client.NewWithWatch(newExampleServer().Config(), client.Options{})
	must(err)
	events, err := c.Watch(ctx, &corev1.PodList{}, client.InNamespace("default"))
	must(err)
	defer events.Stop()
	event := <-events.ResultChan()
	fmt.Println(event.Type, event.Object.(*corev1.Pod).Name)
	// Output:
	// GET /api/v1/namespaces/default/pods?watch=true
	// ADDED web
}

// printingCache stands in for a cache from cache.New, which would have to be started first.
type printingCache struct{}

func (printingCache) Get(_ context.Context, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	fmt.Println("from the cache:", key)
	return nil
}

func (printingCache) List(context.Context, client.ObjectList, ...client.ListOption) error {
	fmt.Println("a list from the cache")
	return nil
}

// Without a cache, a client reads from the API server. With a cache, it reads from there, except for the kinds in DisableFor.
func ExampleCacheOptions() {
	c := newClient(client.Options{Cache: &client.CacheOptions{
		Reader:     printingCache{},
		DisableFor: []client.Object{&corev1.Node{}},
	}})
	must(c.Get(ctx, web, &corev1.Pod{}))
	err := c.Get(ctx, client.ObjectKey{Name: "n1"}, &corev1.Node{})
	fmt.Println("not found:", apierrors.IsNotFound(err))
	pod := &metav1.PartialObjectMetadata{}
	pod.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "Pod"})
	must(c.Get(ctx, web, pod))
	// Output:
	// from the cache: default/web
	// GET /api/v1/nodes/n1
	// not found: true
	// from the cache: default/web
}

// A reconciler has nothing to do for a deleted object. It returns all other errors, so that the request is retried.
func ExampleIgnoreNotFound() {
	err := newClient(client.Options{}).Get(ctx, client.ObjectKey{Namespace: "default", Name: "gone"}, &corev1.Pod{})
	fmt.Println(client.IgnoreNotFound(err))
	// Output:
	// GET /api/v1/namespaces/default/pods/gone
	// <nil>
}

func ExampleIgnoreAlreadyExists() {
	err := apierrors.NewAlreadyExists(schema.GroupResource{Resource: "pods"}, "web")
	fmt.Println(client.IgnoreAlreadyExists(err))
	// Output: <nil>
}

func ExampleObjectKeyFromObject() {
	fmt.Println(client.ObjectKeyFromObject(readWeb()))
	// Output: default/web
}

// Copy the object, change it, and send the differences.
func ExampleMergeFrom() {
	pod := readWeb()
	before := pod.DeepCopy()
	pod.Labels["seen"] = "yes"
	must(newClient(client.Options{}).Patch(ctx, pod, client.MergeFrom(before)))
	// Output:
	// PATCH /api/v1/namespaces/default/pods/web {"metadata":{"labels":{"seen":"yes"}}}
}

// Skip the request if nothing changed.
func ExampleMergeFrom_nothing() {
	pod := readWeb()
	before := pod.DeepCopy()
	pod.Spec.NodeName = "n1"
	if equality.Semantic.DeepEqual(before, pod) {
		fmt.Println("nothing to do")
		return
	}
	must(newClient(client.Options{}).Patch(ctx, pod, client.MergeFrom(before)))
	// Output: nothing to do
}

func ExampleMergeFromWithOptions() {
	pod := readWeb()
	before := pod.DeepCopy()
	pod.Finalizers = nil
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	must(newClient(client.Options{}).Patch(ctx, pod, patch))
	// Output:
	// PATCH /api/v1/namespaces/default/pods/web {"metadata":{"finalizers":null,"resourceVersion":"11"}}
}

func ExampleMergeFromOptions() {
	pod := readWeb()
	data, err := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{}).Data(pod)
	must(err)
	fmt.Println(string(data))
	// Output: {"metadata":{"resourceVersion":"11"}}
}

// A strategic merge patch merges lists by their keys. It does not work for custom resources.
func ExampleStrategicMergeFrom() {
	before := readWeb()
	before.Spec.Containers = []corev1.Container{{Name: "a", Image: "i:1"}, {Name: "b", Image: "i:1"}}
	pod := before.DeepCopy()
	pod.Spec.Containers[1].Image = "i:2"
	data, err := client.StrategicMergeFrom(before).Data(pod)
	must(err)
	fmt.Println(string(data))
	data, err = client.MergeFrom(before).Data(pod)
	must(err)
	fmt.Println(string(data))
	// Output:
	// {"spec":{"$setElementOrder/containers":[{"name":"a"},{"name":"b"}],"containers":[{"image":"i:2","name":"b"}]}}
	// {"spec":{"containers":[{"image":"i:1","name":"a","resources":{}},{"image":"i:2","name":"b","resources":{}}]}}
}

func ExampleRawPatch() {
	pod := readWeb()
	patch := client.RawPatch(types.JSONPatchType, []byte(`[{"op":"remove","path":"/metadata/finalizers/0"}]`))
	must(newClient(client.Options{}).Patch(ctx, pod, patch))
	// Output:
	// PATCH /api/v1/namespaces/default/pods/web [{"op":"remove","path":"/metadata/finalizers/0"}]
}

func ExampleAddFinalizer() {
	pod := readWeb()
	must(client.AddFinalizer(ctx, newClient(client.Options{}), nil, pod, "example.com/mine"))
	// Output:
	// PATCH /api/v1/namespaces/default/pods/web {"metadata":{"finalizers":["other/f","example.com/mine"],"resourceVersion":"11","uid":"u1"}}
}

func ExampleRemoveFinalizer() {
	pod := readWeb()
	must(client.RemoveFinalizer(ctx, newClient(client.Options{}), nil, pod, "other/f"))
	must(client.RemoveFinalizer(ctx, newClient(client.Options{}), nil, pod, "not/there"))
	// Output:
	// PATCH /api/v1/namespaces/default/pods/web {"metadata":{"finalizers":[],"resourceVersion":"11","uid":"u1"}}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler_test

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func ExampleEnqueueRequestsFromMapFunc() {
	// An annotation of the ConfigMap contains the name of the object that uses it.
	h := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
		return []reconcile.Request{{Namespace: obj.GetNamespace(), Name: obj.GetAnnotations()["used-by"]}}
	})
	q := priorityqueue.New[reconcile.Request]("")
	defer q.ShutDown()

	before := &corev1.ConfigMap{Namespace: "default", Name: "settings", Annotations: map[string]string{"used-by": "one"}}
	after := before.DeepCopy()
	after.ResourceVersion, after.Annotations = "2", map[string]string{"used-by": "two"}
	h.Update(context.Background(), event.UpdateEvent{ObjectOld: before, ObjectNew: after}, q)
	for range q.Len() {
		req, _ := q.Get()
		fmt.Println(req)
		q.Done(req)
	}
	// Output:
	// default/one
	// default/two
}

// schemeAndMapper returns a scheme with Pods and ReplicaSets and a mapper for
// ReplicaSets.
func schemeAndMapper() (*runtime.Scheme, meta.RESTMapper) {
	scheme := runtime.NewScheme()
	_ = corev1.AddToScheme(scheme)
	_ = appsv1.AddToScheme(scheme)
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("ReplicaSet"), meta.RESTScopeNamespace)
	return scheme, mapper
}

// ownedPod returns a Pod with two owners. The first one is its controller.
func ownedPod() *corev1.Pod {
	controls := true
	return &corev1.Pod{Namespace: "default", Name: "web-1", OwnerReferences: []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: &controls},
		{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "other"},
	}}
}

// printQueued prints the keys that a handler adds for a new object, and their
// priorities.
func printQueued[object client.Object](h handler.TypedEventHandler[object, reconcile.Request], obj object, initial bool) {
	q := priorityqueue.New[reconcile.Request]("")
	defer q.ShutDown()
	h.Create(context.Background(), event.TypedCreateEvent[object]{Object: obj, IsInInitialList: initial}, q)
	for range q.Len() {
		req, priority, _ := q.GetWithPriority()
		fmt.Println(req, priority)
		q.Done(req)
	}
}

func ExampleEnqueueRequestForOwner() {
	scheme, mapper := schemeAndMapper()
	printQueued(handler.EnqueueRequestForOwner(scheme, mapper, &appsv1.ReplicaSet{}), client.Object(ownedPod()), false)
	// Output:
	// default/web 0
	// default/other 0
}

func ExampleTypedEnqueueRequestForOwner() {
	scheme, mapper := schemeAndMapper()
	printQueued(handler.TypedEnqueueRequestForOwner[*corev1.Pod](scheme, mapper, &appsv1.ReplicaSet{}), ownedPod(), false)
	// Output:
	// default/web 0
	// default/other 0
}

func ExampleOnlyControllerOwner() {
	scheme, mapper := schemeAndMapper()
	printQueued(handler.EnqueueRequestForOwner(scheme, mapper, &appsv1.ReplicaSet{}, handler.OnlyControllerOwner()), client.Object(ownedPod()), false)
	// Output: default/web 0
}

func ExampleTypedEnqueueRequestsFromMapFunc() {
	h := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, pod *corev1.Pod) []reconcile.Request {
		return []reconcile.Request{{Name: pod.Spec.NodeName}}
	})
	printQueued(h, &corev1.Pod{Spec: corev1.PodSpec{NodeName: "node-1"}}, false)
	// Output: /node-1 0
}

// Wrap your own handler to get the priorities that the handlers of this package use.
func ExampleWithLowPriorityWhenUnchanged() {
	h := handler.Funcs{CreateFunc: func(_ context.Context, e event.CreateEvent, q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
		q.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(e.Object)})
	}}
	lowered := handler.WithLowPriorityWhenUnchanged[client.Object, reconcile.Request](h)
	printQueued(lowered, client.Object(ownedPod()), true)
	printQueued(lowered, client.Object(ownedPod()), false)
	// Output:
	// default/web-1 -100
	// default/web-1 0
}

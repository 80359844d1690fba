// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/finalizer"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// eventPathCases are about the way from a predicate to a finalizer.
func eventPathCases() []testCase {
	return slices.Concat(eventPathHandlerCases(), eventPathQueueCases(), eventPathFinalizerCases())
}

// eventPathOwned returns a handler for owners whose mapper knows one version of ReplicaSets, and an object with references in it.
func eventPathOwned(version string, owners int) (handler.EventHandler, client.Object) {
	mapper, gv := meta.NewDefaultRESTMapper(nil), schema.GroupVersion{Group: "apps", Version: version}
	mapper.Add(gv.WithKind("ReplicaSet"), meta.RESTScopeNamespace)
	cm := newConfigMap("ns", "a", nil)
	for i := range owners {
		cm.OwnerReferences = append(cm.OwnerReferences, metav1.OwnerReference{APIVersion: gv.String(), Kind: "ReplicaSet", Name: fmt.Sprint(i)})
	}
	return handler.EnqueueRequestForOwner(scheme.Scheme, mapper, &appsv1.ReplicaSet{}), cm
}

func eventPathHandlerCases() []testCase {
	updated := func(name, version string, owners int) testCase {
		return testCase{"controller", "handler: " + name, "", func(t *testing.T, o *outcome) {
			var q added
			h, obj := eventPathOwned(version, owners)
			h.Update(t.Context(), event.UpdateEvent{ObjectOld: obj, ObjectNew: obj}, &q)
			o.note("queued", slices.Sorted(slices.Values(q.what)))
		}}
	}
	return []testCase{
		updated("only the version in the reference is served", "v2", 1),
		updated("six owners", "v1", 6),
		{"controller", "handler: a map function that reuses its slice", "", func(t *testing.T, o *outcome) {
			var q added
			requests := make([]reconcile.Request, 1)
			handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
				requests[0] = request(obj.GetName())
				return requests
			}).Update(t.Context(), event.UpdateEvent{ObjectOld: newConfigMap("ns", "old", nil), ObjectNew: newConfigMap("ns", "new", nil)}, &q)
			o.note("queued", q.what)
		}},
		{"controller", "predicate: a label selector is a Funcs", "LabelSelectorPredicate returns no Funcs", func(t *testing.T, o *outcome) {
			p, err := predicate.LabelSelectorPredicate(metav1.LabelSelector{})
			must(t, err)
			_, ok := p.(predicate.Funcs)
			o.note("assertion", ok)
		}},
	}
}

// eventPathQueue is a user's priority queue. It records which of its methods are called.
type eventPathQueue struct {
	priorityqueue.PriorityQueue[reconcile.Request]
	calls []string
}

func (q *eventPathQueue) Add(reconcile.Request) { q.calls = append(q.calls, "Add") }

func (q *eventPathQueue) AddWithOpts(o priorityqueue.AddOpts, _ ...reconcile.Request) {
	q.calls = append(q.calls, fmt.Sprintf("AddWithOpts(%t)", o.Priority != nil))
}

func eventPathQueueCases() []testCase {
	return []testCase{
		{"controller", "queue: the methods of a user's priority queue", "", func(t *testing.T, o *outcome) {
			owner, obj := eventPathOwned("v1", 1)
			changed := obj.DeepCopyObject().(client.Object)
			changed.SetResourceVersion("2")
			for i, h := range []handler.EventHandler{
				&handler.EnqueueRequestForObject{}, owner,
				handler.Funcs{CreateFunc: func(_ context.Context, _ event.CreateEvent, q queue) { q.Add(request("a")) }},
				handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request { return []reconcile.Request{request("a")} }),
			} {
				q := &eventPathQueue{}
				h.Create(t.Context(), event.CreateEvent{Object: obj, IsInInitialList: true}, q)
				h.Create(t.Context(), event.CreateEvent{Object: obj}, q)
				h.Update(t.Context(), event.UpdateEvent{ObjectOld: obj, ObjectNew: changed}, q)
				h.Delete(t.Context(), event.DeleteEvent{Object: obj}, q)
				o.note(fmt.Sprint("handler ", i), q.calls)
			}
		}},
		{"controller", "queue: a source gets the classic one as a priority queue", "", func(t *testing.T, o *outcome) {
			var n counter
			_, q := startUnmanaged(t, controller.Options{UsePriorityQueue: new(false)}, func(_ context.Context, r reconcile.Request) (reconcile.Result, error) {
				n.add(r.Name)
				return reconcile.Result{}, nil
			})
			pq, ok := q.(priorityqueue.PriorityQueue[reconcile.Request])
			if !ok {
				t.Fatalf("the queue is a %T", q)
			}
			pq.AddWithOpts(priorityqueue.AddOpts{After: time.Hour}, request("late"))
			pq.AddWithOpts(priorityqueue.AddOpts{Priority: new(5)}, request("a"), request("b"))
			o.note("reconciled", within(timeout, func() bool { return n.of("a") == 1 && n.of("b") == 1 }))
			o.note("delayed", n.of("late") == 0)
		}},
		{"controller", "queue: a rate limit and a time that has passed", "", func(_ *testing.T, o *outcome) {
			q := priorityqueue.New("", func(o *priorityqueue.Opts[string]) {
				o.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Hour, time.Hour)
			})
			defer q.ShutDown()
			q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true, After: -time.Second}, "a")
			o.note("ready", q.Len())
		}},
	}
}

func eventPathFinalizerCases() []testCase {
	return []testCase{
		{"controller", "finalizers: one removes its own key", "", func(t *testing.T, o *outcome) {
			all := finalizer.NewFinalizers()
			must(t, all.Register("own", finalizerFunc(func(_ context.Context, obj client.Object) (finalizer.Result, error) {
				controllerutil.RemoveFinalizer(obj, "own")
				return finalizer.Result{}, nil
			})))
			cm := newConfigMap("ns", "a", nil)
			cm.Finalizers, cm.DeletionTimestamp = []string{"own"}, new(metav1.Now())
			result, err := all.Finalize(t.Context(), cm)
			must(t, err)
			o.note("result", fmt.Sprintf("%+v", result))
			o.note("left", cm.Finalizers)
		}},
		{"controller", "finalizers: a nil one", "", func(t *testing.T, o *outcome) {
			all, cm := finalizer.NewFinalizers(), newConfigMap("ns", "a", nil)
			o.note("register", all.Register("none", nil))
			o.note("again", all.Register("none", nil))
			must(t, errorOf(all.Finalize(t.Context(), cm)))
			o.note("keys", cm.Finalizers)
		}},
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// eventPathCases cover how predicates and handlers turn events into requests.
func eventPathCases() []testCase {
	cases := inArea("controller", []testCase{
		{name: "handler: only the version in the reference is served", run: ownerInOtherVersion},
		{name: "handler: six owners", run: manyOwners},
		{name: "handler: the apiVersion of an owner", run: ownerAPIVersions},
		{name: "handler: an owner in a removed version", run: ownerInRemovedVersion,
			why: "an owner is queued even if its reference has a removed version"},
		{name: "handler: the mapper fails", run: ownerWithFailingMapper,
			why: "while discovery fails, an owner is queued in the namespace of its object"},
		{name: "handler: a map function that reuses its slice", run: mapFuncReusesSlice},
		{name: "predicate: a label selector is a Funcs", run: labelPredicateType,
			why: "LabelSelectorPredicate returns no Funcs"},
	})
	return slices.Concat(cases, priorityQueueCases(), finalizerCases())
}

// replicaSetOwnerHandler returns a handler that queues owning ReplicaSets. Its mapper knows them in
// only one version.
func replicaSetOwnerHandler(version string) handler.EventHandler {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Group: "apps", Version: version, Kind: "ReplicaSet"}, meta.RESTScopeNamespace)
	return handler.EnqueueRequestForOwner(scheme.Scheme, mapper, &appsv1.ReplicaSet{})
}

// ownedByReplicaSets returns a ConfigMap in the namespace "ns" with these owners.
func ownedByReplicaSets(apiVersion string, names ...string) *corev1.ConfigMap {
	cm := newConfigMap("ns", "a", nil)
	for _, name := range names {
		owner := metav1.OwnerReference{APIVersion: apiVersion, Kind: "ReplicaSet", Name: name}
		cm.OwnerReferences = append(cm.OwnerReferences, owner)
	}
	return cm
}

// queuedByUpdate returns the keys that h queues for an update event.
func queuedByUpdate(t *testing.T, h handler.EventHandler, oldObj, newObj client.Object) []string {
	var recorder added
	h.Update(t.Context(), event.UpdateEvent{ObjectOld: oldObj, ObjectNew: newObj}, &recorder)
	return recorder.what
}

// queuedOwners returns the keys that are queued for a new pod of the ReplicaSet ns/r, whose owner
// reference has this apiVersion.
func queuedOwners(t *testing.T, mapper meta.RESTMapper, apiVersion string) []string {
	owned := pod("ns", "p")
	owned.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: "ReplicaSet", Name: "r"}}
	h := handler.EnqueueRequestForOwner(scheme.Scheme, mapper, &appsv1.ReplicaSet{})

	var recorder added
	h.Create(t.Context(), event.CreateEvent{Object: owned}, &recorder)
	return recorder.what
}

// ownerInOtherVersion checks that an owner is queued although the version of its Go type, v1, is
// not served.
func ownerInOtherVersion(t *testing.T, o *outcome) {
	obj := ownedByReplicaSets("apps/v2", "0")
	o.expect(t, "queued", queuedByUpdate(t, replicaSetOwnerHandler("v2"), obj, obj), "[ns/0]")
}

// manyOwners checks that each owner is queued once, although the old and the new object both name
// it.
func manyOwners(t *testing.T, o *outcome) {
	obj := ownedByReplicaSets("apps/v1", "0", "1", "2", "3", "4", "5")

	queued := queuedByUpdate(t, replicaSetOwnerHandler("v1"), obj, obj)

	slices.Sort(queued)
	o.expect(t, "queued", queued, "[ns/0 ns/1 ns/2 ns/3 ns/4 ns/5]")
}

// ownerAPIVersions checks that a reference is ignored if it is malformed or has another group.
func ownerAPIVersions(t *testing.T, o *outcome) {
	mapper := newClient(t).RESTMapper()

	o.expect(t, "apps/v1", queuedOwners(t, mapper, "apps/v1"), "[ns/r]")
	o.expect(t, "apps/v1/x", queuedOwners(t, mapper, "apps/v1/x"), "[]")
	o.expect(t, "v1", queuedOwners(t, mapper, "v1"), "[]")
}

// ownerInRemovedVersion checks a reference whose version the server no longer has.
func ownerInRemovedVersion(t *testing.T, o *outcome) {
	queued := queuedOwners(t, newClient(t).RESTMapper(), "apps/v1beta1")
	o.expect(t, "queued", queued, perLibrary{upstream: "[]", wherry: "[ns/r]"})
}

// failingMapper cannot reach the server.
type failingMapper struct{ meta.RESTMapper }

func (failingMapper) RESTMapping(schema.GroupKind, ...string) (*meta.RESTMapping, error) {
	return nil, errors.New("no connection")
}

// ownerWithFailingMapper checks whether an event is lost while the scope of the owner is unknown.
func ownerWithFailingMapper(t *testing.T, o *outcome) {
	queued := queuedOwners(t, failingMapper{}, "apps/v1")
	o.expect(t, "queued", queued, perLibrary{upstream: "[]", wherry: "[ns/r]"})
}

// mapFuncReusesSlice checks that the result for the old object is used before the call for the new
// one overwrites it.
func mapFuncReusesSlice(t *testing.T, o *outcome) {
	reused := make([]reconcile.Request, 1)
	h := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
		reused[0] = request(obj.GetName())
		return reused
	})

	queued := queuedByUpdate(t, h, newConfigMap("ns", "old", nil), newConfigMap("ns", "new", nil))
	o.expect(t, "queued", queued, "[ns/old ns/new]")
}

// labelPredicateType checks the dynamic type that LabelSelectorPredicate returns.
func labelPredicateType(t *testing.T, o *outcome) {
	p, err := predicate.LabelSelectorPredicate(metav1.LabelSelector{})
	must(t, err)

	_, isFuncs := p.(predicate.Funcs)
	o.expect(t, "assertion", isFuncs, perLibrary{upstream: true, wherry: false})
}

// priorityQueueCases cover how requests enter and leave the priority queue.
func priorityQueueCases() []testCase {
	return inArea("controller", []testCase{
		{name: "queue: the methods of a user's priority queue", run: customQueueMethods},
		{name: "queue: a source gets the classic one as a priority queue", run: classicQueueHasAddWithOpts},
		{name: "queue: a rate limit and a time that has passed", run: negativeDelayBeatsRateLimit},
		{name: "queue: a key is added while it runs", run: addWhileProcessing},
		{name: "queue: a delayed key is added", run: addWhileDelayed,
			why: "a delayed key does not pass keys that were ready before it"},
	})
}

// methodRecordingQueue is a custom priority queue that records its calls. "AddWithOpts(true)" is a
// call with a priority, and "AddWithOpts(false)" one without.
type methodRecordingQueue struct {
	priorityqueue.PriorityQueue[reconcile.Request]
	calls []string
}

func (q *methodRecordingQueue) Add(reconcile.Request) { q.calls = append(q.calls, "Add") }

func (q *methodRecordingQueue) AddWithOpts(o priorityqueue.AddOpts, _ ...reconcile.Request) {
	q.calls = append(q.calls, fmt.Sprintf("AddWithOpts(%t)", o.Priority != nil))
}

// customQueueMethods checks which method each handler calls, because a custom queue may override
// only one of them.
func customQueueMethods(t *testing.T, o *outcome) {
	obj := ownedByReplicaSets("apps/v1", "0")
	changed := obj.DeepCopy()
	changed.ResourceVersion = "2"
	callsOf := func(h handler.EventHandler) []string {
		q := &methodRecordingQueue{}
		h.Create(t.Context(), event.CreateEvent{Object: obj, IsInInitialList: true}, q)
		h.Create(t.Context(), event.CreateEvent{Object: obj}, q)
		h.Update(t.Context(), event.UpdateEvent{ObjectOld: obj, ObjectNew: changed}, q)
		h.Delete(t.Context(), event.DeleteEvent{Object: obj}, q)
		return q.calls
	}
	createOnly := handler.Funcs{
		CreateFunc: func(_ context.Context, _ event.CreateEvent, q queue) { q.Add(request("a")) },
	}
	mapping := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{request("a")}
	})

	const optsExceptForDelete = "[AddWithOpts(true) AddWithOpts(false) AddWithOpts(false) Add]"
	o.expect(t, "handler 0", callsOf(&handler.EnqueueRequestForObject{}), optsExceptForDelete)
	o.expect(t, "handler 1", callsOf(replicaSetOwnerHandler("v1")), optsExceptForDelete)
	o.expect(t, "handler 2", callsOf(createOnly), "[AddWithOpts(true) AddWithOpts(false)]")
	o.expect(t, "handler 3", callsOf(mapping), "[AddWithOpts(true) Add Add Add]")
}

// classicQueueHasAddWithOpts checks that a source can call AddWithOpts even if UsePriorityQueue is
// off.
func classicQueueHasAddWithOpts(t *testing.T, o *outcome) {
	var calls counter
	_, sourceQueue := startUnmanaged(t, controller.Options{UsePriorityQueue: new(false)}, countingReconciler(&calls))
	q, ok := sourceQueue.(priorityqueue.PriorityQueue[reconcile.Request])
	if !ok {
		t.Fatalf("got a %T, want a PriorityQueue", sourceQueue)
	}

	q.AddWithOpts(priorityqueue.AddOpts{After: time.Hour}, request("late"))
	q.AddWithOpts(priorityqueue.AddOpts{Priority: new(5)}, request("a"), request("b"))

	bothReconciled := within(timeout, func() bool { return calls.of("a") == 1 && calls.of("b") == 1 })
	o.expect(t, "reconciled", bothReconciled, true)
	o.expect(t, "delayed", calls.of("late") == 0, true)
}

// negativeDelayBeatsRateLimit checks that the shorter of the two delays applies, even if it is
// negative.
func negativeDelayBeatsRateLimit(t *testing.T, o *outcome) {
	q := priorityqueue.New("", func(opts *priorityqueue.Opts[string]) {
		opts.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Hour, time.Hour)
	})
	defer q.ShutDown()

	q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true, After: -time.Second}, "a")
	o.expect(t, "ready", q.Len(), 1)
}

// addWhileProcessing checks that such a key takes its place at the time of Add, not of Done.
func addWhileProcessing(t *testing.T, o *outcome) {
	q := priorityqueue.New[string](uniqueName(t))
	defer q.ShutDown()
	q.Add("a")
	q.Get()

	q.Add("a")
	q.Add("b")
	q.Done("a")

	next, _ := q.Get()
	o.expect(t, "next", next, "a")
}

// addWhileDelayed checks which place a delayed key takes when Add makes it ready.
func addWhileDelayed(t *testing.T, o *outcome) {
	q := priorityqueue.New[string](uniqueName(t))
	defer q.ShutDown()

	q.AddAfter("a", time.Hour)
	q.Add("b")
	q.Add("a")

	next, _ := q.Get()
	o.expect(t, "next", next, perLibrary{upstream: "a", wherry: "b"})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// These tests check that events reach the shard that must reconcile them, or else that the log
// gives advice. Kinds are sharded by namespace, unless they are in Options.ByUID or Options.Whole.
//
// newWorld(t, n) is a fake cluster with a ConfigMap named "object" in each of n namespaces.
// start(name, shardCount) runs a replica in it, and settle waits until the replica is idle.

// recordingReconciler records the name in each request, and whether a Get of the object fails.
func recordingReconciler(m manager.Manager, kind client.Object, into *lineRecorder) reconcile.Func {
	return func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		err := m.GetClient().Get(ctx, req.NamespacedName, kind.DeepCopyObject().(client.Object))
		switch {
		case apierrors.IsNotFound(err):
			into.add(req.Name + " is gone")
		case err != nil:
			into.add(err.Error())
		default:
			into.add(req.Name)
		}
		return reconcile.Result{}, nil
	}
}

// addParentController adds a controller for a kind that owns Pods, with a recordingReconciler.
func addParentController(m manager.Manager, kind client.Object, into *lineRecorder) error {
	return ctrl.NewControllerManagedBy(m).
		For(kind).
		Owns(&corev1.Pod{}).
		Complete(recordingReconciler(m, kind, into))
}

// putParentsWithPods creates the Nodes or ConfigMaps "0-family" to "11-family". Each controls a
// Pod, whose name and namespace are the parent's name. A later call changes only the Pods.
func (w *world) putParentsWithPods(kind client.Object) (names []string) {
	for i := range 12 {
		name := fmt.Sprint(i, "-family")
		parent, kindName := kind.DeepCopyObject().(client.Object), "Node"
		if _, ok := parent.(*corev1.ConfigMap); ok {
			parent.SetNamespace(name)
			kindName = "ConfigMap"
		}
		parent.SetName(name)
		parent.SetUID(types.UID(fmt.Sprint(i, "-4d4f-9d2c")))
		if exists := w.server.Load(parent); !exists {
			w.server.Put(parent)
		}

		child := newPod(name, name)
		child.Annotations = map[string]string{"at": time.Now().String()}
		child.OwnerReferences = []metav1.OwnerReference{
			{APIVersion: "v1", Kind: kindName, Name: name, UID: parent.GetUID(), Controller: new(true)},
		}
		w.server.Put(child)
		names = append(names, name)
	}
	return names
}

// Each event leads to exactly one reconcile, however parents and children are sharded.
func TestParentsAndChildren(t *testing.T) {
	node, configMap, pod := &corev1.Node{}, &corev1.ConfigMap{}, &corev1.Pod{}
	tests := map[string]struct {
		parent       client.Object
		byUID, whole kinds
	}{
		"by namespace":                   {parent: configMap},
		"whole children":                 {parent: configMap, whole: kinds{pod}},
		"whole parents":                  {parent: configMap, whole: kinds{configMap}},
		"parents by UID":                 {parent: configMap, byUID: kinds{configMap}},
		"cluster-scoped, by UID":         {parent: node, byUID: kinds{node}},
		"cluster-scoped, whole children": {parent: node, byUID: kinds{node}, whole: kinds{pod}},
		"cluster-scoped and whole":       {parent: node, whole: kinds{node}},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			var parents, children lineRecorder
			setup := func(m manager.Manager) error {
				return errors.Join(
					indexPodsByInitial(m),
					ctrl.NewControllerManagedBy(m).For(pod).Complete(recordingReconciler(m, pod, &children)),
					addParentController(m, tc.parent, &parents),
				)
			}
			cluster := newWorld(t, 0)
			names := cluster.putParentsWithPods(tc.parent)

			replica := cluster.start("a", 4, withByUID(tc.byUID...), withWhole(tc.whole...), withSetup(setup))
			defer cluster.end(replica)
			settle()
			parents.wantExactly(t, "parents reconciled at the start", names...)
			children.wantExactly(t, "children reconciled at the start", names...)

			// Later events are routed without asking the server.
			cluster.server.Forget()
			cluster.putParentsWithPods(tc.parent)
			settle()
			parents.wantExactly(t, "parents reconciled after their Pods changed", names...)
			expect.Equal(t, "Lists of Nodes", cluster.server.Count("LIST nodes"), 0)
			expect.Equal(t, "Lists of ConfigMaps", cluster.server.Count("LIST configmaps"), 0)

			// Delete one parent, whichever kind it has, and then its Pod.
			deleted := names[0]
			cluster.server.Remove("nodes", "", deleted)
			cluster.server.Remove("configmaps", deleted, deleted)
			settle()
			cluster.server.Remove("pods", deleted, deleted)
			settle()
			parents.wantExactly(t, "reconciles for two deletions", deleted+" is gone", deleted+" is gone")
		})
	}
}

// The first shard gets the events of all children even if their type is added to the scheme only
// after its controller was built.
func TestChildrenEnterSchemeLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &corev1.Node{}
		scheme := runtime.NewScheme()
		scheme.AddKnownTypes(corev1.SchemeGroupVersion, node, &corev1.NodeList{})
		metav1.AddToGroupVersion(scheme, corev1.SchemeGroupVersion)
		withScheme := func(o *manager.Options, _ *shards.Options) { o.Scheme = scheme }
		registerPods := sync.OnceFunc(func() {
			scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Pod{}, &corev1.PodList{})
		})

		var parents lineRecorder
		cluster := newWorld(t, 0)
		names := cluster.putParentsWithPods(node)
		replica := cluster.start("a", 2, withByUID(node), withScheme, withSetup(func(m manager.Manager) error {
			defer registerPods()
			return addParentController(m, node, &parents)
		}))
		defer cluster.end(replica)
		settle()
		parents.drain()

		cluster.putParentsWithPods(node)
		settle()

		parents.wantExactly(t, "parents reconciled after their Pods changed", names...)
	})
}

// Children sharded by UID can miss their parent's shard. That is logged, but stops nothing.
func TestChildrenByUID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logs, reconciled lineRecorder
		setup := func(m manager.Manager) error { return addParentController(m, &corev1.ConfigMap{}, &reconciled) }
		cluster := newWorld(t, 2)

		replica := cluster.start("a", 2, withLog(&logs), withByUID(&corev1.Pod{}), withSetup(setup))
		defer cluster.end(replica)
		settle()

		logs.wantLineWith(t, "list Pod in shards.Options.Whole")
		reconciled.wantExactly(t, "reconciles", "object", "object")
	})
}

// Requests of a custom type cannot be assigned to a shard. That is an error only if every shard
// gets the same events.
func TestCustomKeys(t *testing.T) {
	namespaceOf := func(_ context.Context, obj client.Object) []string { return []string{obj.GetNamespace()} }
	doNothing := func(context.Context, string) (reconcile.Result, error) { return reconcile.Result{}, nil }
	setup := func(m manager.Manager) error {
		return builder.TypedControllerManagedBy[string](m).
			Named("custom").
			Watches(&corev1.ConfigMap{}, handler.TypedEnqueueRequestsFromMapFunc(namespaceOf)).
			Complete(reconcile.TypedFunc[string](doNothing))
	}
	tests := map[string]struct {
		whole     kinds
		wantError string // empty for none
	}{
		"sharded kind":  {},
		"kind in Whole": {whole: kinds{&corev1.ConfigMap{}}, wantError: "use For and reconcile.Request"},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			cluster, logs := newWorld(t, 2), &lineRecorder{}

			replica := cluster.start("a", 2, withLog(logs), withWhole(tc.whole...), withSetup(setup))
			defer cluster.end(replica)
			settle()

			logs.wantLoggedError(t, tc.wantError)
		})
	}
}

// Shards with separate sources for one channel compete for its events. The log advises sharing one
// source, which delivers all events.
func TestChannel(t *testing.T) {
	tests := map[string]struct {
		sharedSource bool
		wantError    string // empty for none
	}{
		"one source for all shards": {sharedSource: true},
		"one source per shard":      {wantError: "call source.Channel once"},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			var logs, reconciled lineRecorder
			events := make(chan event.GenericEvent)
			enqueue := &handler.EnqueueRequestForObject{}
			getSource := func() source.Source { return source.Channel(events, enqueue) }
			if tc.sharedSource {
				getSource = sync.OnceValue(getSource)
			}
			cluster := newWorld(t, 8)
			replica := cluster.start("a", 4, withLog(&logs), withSetup(func(m manager.Manager) error {
				privateChannel := make(chan event.GenericEvent) // must cause no error
				return ctrl.NewControllerManagedBy(m).
					For(&corev1.ConfigMap{}).
					WatchesRawSource(getSource()).
					WatchesRawSource(source.Channel(privateChannel, enqueue)).
					Complete(recordingReconciler(m, &corev1.ConfigMap{}, &reconciled))
			}))
			defer cluster.end(replica)
			settle()
			allObjects := reconciled.drain()

			for _, namespace := range cluster.namespaces {
				events <- event.GenericEvent{Object: newPod(namespace, "object")}
			}
			settle()

			logs.wantLoggedError(t, tc.wantError)
			if tc.sharedSource {
				reconciled.wantExactly(t, "reconciles after the events", allObjects...)
			}
		})
	}
}

// A controller that loads settings into memory must run in every shard. For that, its kind must be
// in Whole, and it must not need leader election.
func TestSettingsInMemory(t *testing.T) {
	const shardCount = 3
	tests := map[string]struct {
		needsElection  bool
		wantReconciles int
	}{
		"with election":    {needsElection: true, wantReconciles: 1},
		"without election": {needsElection: false, wantReconciles: shardCount},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			var logs, reconciled lineRecorder
			settings := &corev1.ConfigMap{}
			setup := func(m manager.Manager) error {
				return ctrl.NewControllerManagedBy(m).
					For(settings).
					WithOptions(controller.Options{NeedLeaderElection: &tc.needsElection}).
					Complete(recordingReconciler(m, settings, &reconciled))
			}
			cluster := newWorld(t, 1)

			replica := cluster.start("a", shardCount, withLog(&logs), withWhole(settings), withSetup(setup))
			defer cluster.end(replica)
			settle()

			reconciled.wantExactly(t, "reconciles", slices.Repeat([]string{"object"}, tc.wantReconciles)...)
			if tc.needsElection {
				logs.wantLineWith(t, "set its NeedLeaderElection to false")
			}
		})
	}
}

// enqueueAllConfigMaps maps each event to all ConfigMaps that reader lists.
func enqueueAllConfigMaps(t *testing.T, reader client.Reader) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (requests []reconcile.Request) {
		var list corev1.ConfigMapList
		expect.ErrorIs(t, "List in the handler", reader.List(ctx, &list), nil)
		for _, configMap := range list.Items {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&configMap)})
		}
		return requests
	})
}

// An event of one central Pod concerns the objects of all shards, so Pods must be in Whole.
func TestCentralObject(t *testing.T) {
	const objectCount = 12
	const advice = "list Pod in shards.Options.Whole"
	tests := map[string]struct {
		whole        kinds
		useAPIReader bool
		wantAdvice   string
	}{
		"sharded Pods, cached List":  {wantAdvice: advice},
		"sharded Pods, live List":    {useAPIReader: true, wantAdvice: advice},
		"Pods in Whole, cached List": {whole: kinds{&corev1.Pod{}}},
		"Pods in Whole, live List":   {whole: kinds{&corev1.Pod{}}, useAPIReader: true},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			var logs, reconciled lineRecorder
			setup := func(m manager.Manager) error {
				var reader client.Reader = m.GetClient()
				if tc.useAPIReader {
					reader = m.GetAPIReader()
				}
				return ctrl.NewControllerManagedBy(m).
					For(&corev1.ConfigMap{}).
					Watches(&corev1.Pod{}, enqueueAllConfigMaps(t, reader)).
					Complete(recordingReconciler(m, &corev1.ConfigMap{}, &reconciled))
			}
			cluster := newWorld(t, objectCount)
			replica := cluster.start("a", 4, withLog(&logs), withWhole(tc.whole...), withSetup(setup))
			defer cluster.end(replica)
			settle()
			reconciled.drain()
			logs.drain()

			cluster.server.Put(newPod("operator", "central"))
			settle()

			if tc.wantAdvice != "" {
				logs.wantLineWith(t, tc.wantAdvice)
				return
			}
			reconciled.wantExactly(t, "reconciles", slices.Repeat([]string{"object"}, objectCount)...)
			expect.Equal(t, "log", logs.drain(), nil)
		})
	}
}

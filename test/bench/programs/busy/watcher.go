// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// quietPeriod is how long the controller must go without a reconcile to count as idle.
const quietPeriod = 300 * time.Millisecond

// watcher is a reconciler that does nothing but signal that it was called.
type watcher struct {
	lastOwnerReconciled chan struct{} // for the owner of the last pod in the burst
	otherReconciled     chan struct{}
}

func newWatcher() *watcher {
	return &watcher{
		lastOwnerReconciled: make(chan struct{}, 1),
		otherReconciled:     make(chan struct{}, 1),
	}
}

func (w *watcher) Reconcile(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
	signal := w.otherReconciled
	if req.Name == workload.LastOwner {
		signal = w.lastOwnerReconciled
	}
	select {
	case signal <- struct{}{}:
	default: // a signal is already pending
	}
	return ctrl.Result{}, nil
}

// awaitIdle waits for the first reconcile, and then until none has run for quietPeriod. It relies
// on the benchmark's timeout instead of setting its own.
func (w *watcher) awaitIdle() {
	<-w.otherReconciled
	for {
		select {
		case <-w.otherReconciled:
		case <-time.After(quietPeriod):
			return
		}
	}
}

// watchPods watches pods with a predicate, a map function and an index. These are passed whole
// pods, so the cache can't get by with only their metadata.
func (*watcher) watchPods(ctx context.Context, mgr ctrl.Manager, b *builder.Builder) error {
	messageChanged := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return e.ObjectOld.(*corev1.Pod).Status.Message != e.ObjectNew.(*corev1.Pod).Status.Message
	}}
	ownerOf := func(_ context.Context, pod client.Object) []ctrl.Request {
		owner := client.ObjectKey{Namespace: pod.GetNamespace(), Name: metav1.GetControllerOf(pod).Name}
		return []ctrl.Request{{NamespacedName: owner}}
	}
	b.Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(ownerOf),
		builder.WithPredicates(messageChanged))

	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	return mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "node", nodeOf)
}

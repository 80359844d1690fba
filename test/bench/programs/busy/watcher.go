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

// watcher is a reconciler that only tells that it has run.
type watcher struct {
	ran, last chan struct{}
}

func newWatcher() *watcher { return &watcher{make(chan struct{}, 1), make(chan struct{}, 1)} }

func (w *watcher) Reconcile(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
	to := w.ran
	if req.Name == workload.LastOwner {
		to = w.last
	}
	select {
	case to <- struct{}{}:
	default:
	}
	return ctrl.Result{}, nil
}

// awaitRest returns when the first reconciles are over. The benchmark limits the time.
func (w *watcher) awaitRest() {
	for <-w.ran; ; {
		select {
		case <-w.ran:
		case <-time.After(300 * time.Millisecond):
			return
		}
	}
}

// watchPods adds an index, a predicate and a map function, which all need the whole pod.
func (*watcher) watchPods(ctx context.Context, mgr ctrl.Manager, b *builder.Builder) error {
	changed := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return e.ObjectOld.(*corev1.Pod).Status.Message != e.ObjectNew.(*corev1.Pod).Status.Message
	}}
	b.Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(func(_ context.Context, pod client.Object) []ctrl.Request {
		return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: pod.GetNamespace(), Name: metav1.GetControllerOf(pod).Name}}}
	}), builder.WithPredicates(changed))
	return mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "node", func(pod client.Object) []string {
		return []string{pod.(*corev1.Pod).Spec.NodeName}
	})
}

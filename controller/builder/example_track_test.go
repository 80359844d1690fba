// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// A Pod is reconciled again when the labels of its Node change, because the reconciler has read that Node.
func ExampleTypedBuilder_TrackReads() {
	api := servertest.New()
	node := &corev1.Node{Name: "one", Labels: map[string]string{"zone": "a"}}
	api.Put(node)
	api.Put(&corev1.Pod{Namespace: "default", Name: "web", Spec: corev1.PodSpec{NodeName: "one"}})
	mgr, err := manager.New(api.Config(), manager.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		panic(err)
	}

	zones := make(chan string, 2)
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		var pod corev1.Pod
		if err := mgr.GetClient().Get(ctx, req.NamespacedName, &pod); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		var node corev1.Node
		if err := mgr.GetClient().Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &node); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		zones <- node.Labels["zone"]
		return reconcile.Result{}, nil
	})
	err = builder.ControllerManagedBy(mgr).
		For(&corev1.Pod{}).
		TrackReads().
		WithTrackedEventFilter(&corev1.Node{}, predicate.LabelChangedPredicate{}).
		Complete(reconciler)
	if err != nil {
		panic(err)
	}

	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		fmt.Println("in zone", <-zones)
		node.Labels["zone"] = "b"
		api.Put(node)
		fmt.Println("in zone", <-zones)
	}()
	fmt.Println(mgr.Start(ctx))
	// Output:
	// in zone a
	// in zone b
	// <nil>
}

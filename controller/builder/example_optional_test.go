// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// The cluster has no CustomResourceDefinition of Monitor.
func ExampleControllerManagedBy_optional() {
	server := servertest.New()
	server.Put(&corev1.ConfigMap{Namespace: "a", Name: "web"})
	mgr, err := manager.New(server.Config(), manager.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	monitor := &metav1.PartialObjectMetadata{APIVersion: "monitoring.example.com/v1", Kind: "Monitor"}
	r := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		if err := mgr.GetClient().Get(ctx, req.NamespacedName, monitor.DeepCopy()); meta.IsNoMatchError(err) {
			fmt.Println(req, "runs without a monitor")
		}
		stop()
		return reconcile.Result{}, nil
	})
	err = builder.ControllerManagedBy(mgr).
		For(&corev1.ConfigMap{}).
		Owns(monitor, builder.Optional).
		Complete(r)
	fmt.Println(err, mgr.Start(ctx))
	// Output:
	// a/web runs without a monitor
	// <nil> <nil>
}

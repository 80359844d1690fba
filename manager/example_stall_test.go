// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

func ExampleStallCheck() {
	server := servertest.New()
	server.Put(&corev1.ConfigMap{Namespace: "a", Name: "web"})
	mgr, err := manager.New(server.Config(), manager.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	check := manager.StallCheck(mgr, time.Millisecond) // for AddHealthzCheck, with a limit of minutes
	slow := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		time.Sleep(2 * time.Millisecond) // longer than the limit
		fmt.Println(check(&http.Request{}))
		stop()
		return reconcile.Result{}, nil
	})
	err = builder.ControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(slow)
	fmt.Println(err, mgr.Start(ctx))
	// Output:
	// controller "configmap" has been reconciling a/web for more than 1ms
	// <nil> <nil>
}

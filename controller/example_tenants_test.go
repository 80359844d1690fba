// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

func ExampleByNamespace() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	options := controller.Options{FairBy: controller.ByNamespace}
	runs := 0
	options.Reconciler = reconcile.Func(func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		if runs++; req.Namespace == "quiet" {
			fmt.Println(req, "runs as number", runs)
			stop()
		}
		return reconcile.Result{}, nil
	})
	c, err := controller.NewUnmanaged("fair", options)
	if err != nil {
		panic(err)
	}
	err = c.Watch(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		for n := range 201 {
			q.Add(reconcile.Request{Namespace: "busy", Name: fmt.Sprint(n)})
		}
		q.Add(reconcile.Request{Namespace: "quiet", Name: "web"})
		return nil
	}))
	fmt.Println(err, c.Start(ctx))
	// Output:
	// quiet/web runs as number 2
	// <nil> <nil>
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// measureRuntime is like operator.measure for the usual operator on controller-runtime, which caches
// its Secrets and has eight workers.
func measureRuntime(ctx context.Context, config *rest.Config, namespace string) (time.Duration, error) {
	log.SetLogger(logr.Discard())
	options := manager.Options{
		Scheme: workload.Scheme(),
		Cache:  cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}},
	}
	options.Metrics.BindAddress = "0"

	ctx, pass := beginPass(ctx)
	defer pass.stop(nil)
	mgr, err := manager.New(config, options)
	if err != nil {
		return 0, err
	}

	// Without Owns, each owner is reconciled once, and so never meets a stale cache.
	err = builder.ControllerManagedBy(mgr).
		For(&workload.App{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: 8, SkipNameValidation: new(true)}).
		Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			return reconcile.Result{}, pass.record(req.Name, reconcileOnRuntime(ctx, mgr.GetClient(), req))
		}))
	if err != nil {
		return 0, err
	}
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Secret{}); err != nil {
		return 0, err
	}
	return pass.result(ctx, mgr.Start(ctx))
}

func reconcileOnRuntime(ctx context.Context, c client.Client, req reconcile.Request) error {
	var app workload.App
	if err := c.Get(ctx, req.NamespacedName, &app); err != nil {
		return err
	}

	secret := secretOf(&app)
	_, err := controllerutil.CreateOrUpdate(ctx, c, secret, func() error {
		secret.Data = secretOf(&app).Data
		return controllerutil.SetControllerReference(&app, secret, c.Scheme())
	})
	if err != nil || !markReady(&app) {
		return err
	}
	return c.Status().Update(ctx, &app)
}

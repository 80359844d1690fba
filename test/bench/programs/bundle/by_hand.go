// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !slim

package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// setUp registers a controller that maps every ConfigMap and namespace event to the single App.
func (r *reconciler) setUp(mgr ctrl.Manager) error {
	requests := []ctrl.Request{{NamespacedName: client.ObjectKeyFromObject(workload.NewApp(0))}}
	toApp := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []ctrl.Request { return requests })

	return ctrl.NewControllerManagedBy(mgr).
		For(&workload.App{}).
		Watches(&corev1.ConfigMap{}, toApp).
		Watches(&corev1.Namespace{}, toApp).
		Complete(r)
}

// Reconcile writes the copies that are missing or differ, one at a time.
func (r *reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	r.progress.begin()
	var app workload.App
	if err := r.Get(ctx, req.NamespacedName, &app); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	bundle, namespaces, err := r.inputsOf(ctx, &app)
	if err != nil {
		return ctrl.Result{}, err
	}

	for _, namespace := range namespaces {
		child := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace.Name, Name: workload.BundleCopy}}
		_, err := ctrl.CreateOrUpdate(ctx, r.Client, child, func() error {
			child.Data = bundle.Data
			return nil
		})
		if err != nil {
			return ctrl.Result{}, err
		}
	}

	r.progress.finish(bundle.ResourceVersion)
	return ctrl.Result{}, nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build slim

package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// This build follows "Children in other namespaces" in docs/children.md.
var children = keep.Children{
	FieldOwner: "bundle-copies",
	Kinds:      []client.ObjectList{&corev1.ConfigMapList{}},
	Anywhere:   true,
	KeepGoing:  true,
}

func (r *reconciler) setUp(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&workload.App{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(r)
}

// Reconcile applies all copies in one call. keep.Status writes the status.
func (r *reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	r.progress.begin()
	var app workload.App
	if err := r.Get(ctx, req.NamespacedName, &app); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &app, r.sync)
}

func (r *reconciler) sync(ctx context.Context, app *workload.App) (ctrl.Result, error) {
	cleanUp := func() error { return children.Delete(ctx, r.Client, app) }
	if done, err := keep.Finalizer(ctx, r.Client, app, "bench.example.com/copies", cleanUp); done {
		return ctrl.Result{}, err
	}
	bundle, namespaces, err := r.inputsOf(ctx, app)
	if err != nil {
		return ctrl.Result{}, err
	}

	var copies []client.Object
	for _, namespace := range namespaces {
		copies = append(copies, &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace.Name, Name: workload.BundleCopy},
			Data:       bundle.Data,
		})
	}
	if err := children.Apply(ctx, r.Client, app, copies...); err != nil {
		return ctrl.Result{}, err
	}

	r.progress.finish(bundle.ResourceVersion)
	return ctrl.Result{}, nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// operator is one of the compared configurations. Apart from these fields, it is set up like a
// project from wherry new.
type operator struct {
	name          string
	workers       int
	ownsSecrets   bool // with Owns, each Get and List of Secrets is live
	cachesSecrets bool
	sync          func(context.Context, client.Client, *workload.App) error
}

// measure returns the time from creating a manager until it has reconciled every owner. The first
// error ends the run.
func (o operator) measure(ctx context.Context, config *rest.Config, namespace string) (time.Duration, error) {
	options := o.managerOptions(namespace)
	ctx, pass := beginPass(ctx)
	defer pass.stop(nil)
	mgr, err := ctrl.NewManager(config, options)
	if err != nil {
		return 0, err
	}

	r := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		return ctrl.Result{}, pass.record(req.Name, o.reconcile(ctx, mgr.GetClient(), req))
	})

	b := ctrl.NewControllerManagedBy(mgr).
		For(&workload.App{}, builder.IgnoreOwnStatus).
		TrackReads().
		CacheReadsOf(&corev1.Secret{}).
		WithOptions(controller.Options{MaxConcurrentReconciles: o.workers})
	if o.ownsSecrets {
		b.Owns(&corev1.Secret{}, builder.OnlyMetadata)
	}
	if err := b.Complete(r); err != nil {
		return 0, err
	}

	return pass.result(ctx, mgr.Start(ctx))
}

func (o operator) managerOptions(namespace string) ctrl.Options {
	options := ctrl.Options{
		Scheme: workload.Scheme(),
		Cache:  cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}},
	}
	options.Metrics.BindAddress = "0"
	if !o.cachesSecrets {
		options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	}
	return options
}

func (o operator) reconcile(ctx context.Context, c client.Client, req ctrl.Request) error {
	var app workload.App
	if err := c.Get(ctx, req.NamespacedName, &app); err != nil {
		return err
	}
	return o.sync(ctx, c, &app)
}

// secretOf returns the desired child of an App.
func secretOf(app *workload.App) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: app.Namespace, Name: app.Name},
		Data:       map[string][]byte{"token": []byte(app.UID)},
	}
}

// withKeep writes the Secret and the status as a new project does.
func withKeep(ctx context.Context, c client.Client, app *workload.App) error {
	children := keep.Children{FieldOwner: "app-operator", Kinds: []client.ObjectList{&corev1.SecretList{}}}
	_, err := keep.Status(ctx, c, app, func(ctx context.Context, app *workload.App) (ctrl.Result, error) {
		return ctrl.Result{}, children.Apply(ctx, c, app, secretOf(app))
	})
	return err
}

// byHand does the same work with CreateOrUpdate, which needs no list of Secrets.
func byHand(ctx context.Context, c client.Client, app *workload.App) error {
	secret := secretOf(app)
	_, err := ctrl.CreateOrUpdate(ctx, c, secret, func() error {
		secret.Data = secretOf(app).Data
		return ctrl.SetControllerReference(app, secret, c.Scheme())
	})
	if err != nil || !markReady(app) {
		return err
	}
	return c.Status().Update(ctx, app)
}

// markReady sets the status of an App whose Secret exists, and reports whether that changed it.
func markReady(app *workload.App) bool {
	if app.Status.ObservedGeneration == app.Generation {
		return false
	}
	app.Status.ObservedGeneration = app.Generation
	meta.SetStatusCondition(&app.Status.Conditions, metav1.Condition{
		Type:   "Ready",
		Status: metav1.ConditionTrue,
		Reason: "Reconciled",
	})
	return true
}

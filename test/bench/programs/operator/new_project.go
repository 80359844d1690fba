// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build slim

package main

import (
	"context"
	"errors"
	"flag"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/certs"
	"github.com/wherry-dev/wherry/webhook/local"
)

// This build does the same work the way a project from wherry new would, regardless of the -style
// flag. The only exception is the number of workers, which matches the other builds so that they
// are comparable.
func init() {
	uncached = []client.Object{&corev1.Secret{}}
	setUp = func(mgr ctrl.Manager, r *reconciler, m *meter) error {
		if *webhooks != "" {
			return linkWebhooks(mgr)
		}
		m.reconciler = reconcile.Func(r.reconcileWithKeep)
		return ctrl.NewControllerManagedBy(mgr).
			For(&workload.App{}, builder.IgnoreOwnStatus).
			TrackReads().
			CacheReadsOf(&corev1.Secret{}).
			WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
			Complete(m)
	}
}

var webhooks = flag.String("webhook-manifests", "",
	"never set: the flag only keeps the code for webhooks in the binary")

// linkWebhooks references the packages that a new project uses for its webhooks, so that they count
// towards the size of the binary.
func linkWebhooks(mgr ctrl.Manager) error {
	server, err := certs.NewServer(mgr.GetConfig(), webhook.Options{}, certs.Options{})
	if err != nil {
		return err
	}
	development, err := local.New(*webhooks)
	if err != nil {
		return err
	}
	return errors.Join(
		mgr.Add(server),
		mgr.Add(development),
		ctrl.NewWebhookManagedBy(mgr, &workload.App{}).Complete(),
	)
}

var children = keep.Children{
	FieldOwner: fieldOwner,
	Kinds:      []client.ObjectList{&corev1.ConfigMapList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{}},
}

// reconcileWithKeep replaces Reconcile in this build. keep.Status writes the status.
func (r *reconciler) reconcileWithKeep(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var app workload.App
	err := r.Get(ctx, req.NamespacedName, &app)
	if err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &app, r.sync)
}

// sync applies the children of an App, and counts its ready pods.
func (r *reconciler) sync(ctx context.Context, app *workload.App) (ctrl.Result, error) {
	var secret corev1.Secret
	err := r.Get(ctx, client.ObjectKeyFromObject(app), &secret)
	if err != nil {
		return ctrl.Result{}, err
	}

	err = children.Apply(ctx, r.Client, app, desiredChildren(app, annotationsFor(&secret))...)
	if err != nil {
		return ctrl.Result{}, err
	}

	app.Status.ReadyPods, err = r.readyPods(ctx, app)
	if err == nil && app.Status.ReadyPods < app.Spec.Replicas {
		err = keep.Waiting("PodsNotReady", "%d of %d pods are ready", app.Status.ReadyPods, app.Spec.Replicas)
	}
	return ctrl.Result{}, err
}

// desiredChildren returns the same objects that the hand-written reconciler creates.
func desiredChildren(app *workload.App, annotations map[string]string) []client.Object {
	metadata := metav1.ObjectMeta{Namespace: app.Namespace, Name: app.Name, Labels: app.Labels}
	port := corev1.ServicePort{
		Name:       "http",
		Port:       80,
		Protocol:   corev1.ProtocolTCP,
		TargetPort: intstr.FromString("http"),
	}
	return []client.Object{
		&corev1.ConfigMap{ObjectMeta: metadata, Data: app.Spec.Config},
		&corev1.Service{ObjectMeta: metadata, Spec: corev1.ServiceSpec{
			Selector: app.Selector(),
			Ports:    []corev1.ServicePort{port},
		}},
		&appsv1.Deployment{ObjectMeta: metadata, Spec: appsv1.DeploymentSpec{
			Replicas: new(app.Spec.Replicas),
			Selector: &metav1.LabelSelector{MatchLabels: app.Selector()},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: app.Labels, Annotations: annotations},
				Spec:       app.Spec.Pod,
			},
		}},
	}
}

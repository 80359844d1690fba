// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// The write strategies that the operator supports.
const (
	comparesFirst  = "compares first" // assigns the pod template and patches the status only if they differ
	createOrUpdate = "CreateOrUpdate" // always does both
	apply          = "Apply"          // always applies all three objects, and patches the status if it differs
)

// reconciler is hand-written code that uses only controller-runtime's API.
type reconciler struct {
	client.Client
	style string
}

// Reconcile writes the ConfigMap, the Service, the Deployment and the status of an App.
func (r *reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	app, secret := &workload.App{}, &corev1.Secret{}
	if err := r.Get(ctx, req.NamespacedName, app); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if err := r.Get(ctx, req.NamespacedName, secret); err != nil {
		return ctrl.Result{}, err
	}

	write := r.update
	if r.style == apply {
		write = r.apply
	}
	if err := write(ctx, app, annotationsFor(secret)); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, r.writeStatus(ctx, app)
}

// annotationsFor returns pod annotations with a hash of the Secret, so that a new password triggers
// a rollout.
func annotationsFor(secret *corev1.Secret) map[string]string {
	return map[string]string{"bench.example.com/secret": fmt.Sprintf("%x", sha256.Sum256(secret.Data["PASSWORD"]))}
}

// update writes the three children with CreateOrUpdate.
func (r *reconciler) update(ctx context.Context, app *workload.App, annotations map[string]string) error {
	writeChild := func(obj client.Object, mutate func()) error {
		obj.SetNamespace(app.Namespace)
		obj.SetName(app.Name)
		_, err := ctrl.CreateOrUpdate(ctx, r.Client, obj, func() error {
			obj.SetLabels(app.Labels)
			mutate()
			return ctrl.SetControllerReference(app, obj, r.Scheme())
		})
		return err
	}

	config, service, deployment := &corev1.ConfigMap{}, &corev1.Service{}, &appsv1.Deployment{}
	return errors.Join(
		writeChild(config, func() { config.Data = app.Spec.Config }),
		writeChild(service, func() {
			service.Spec.Selector = app.Selector()
			service.Spec.Ports = []corev1.ServicePort{{
				Name:       "http",
				Port:       80,
				Protocol:   corev1.ProtocolTCP,
				TargetPort: intstr.FromString("http"),
			}}
		}),
		writeChild(deployment, func() {
			deployment.Spec.Replicas = new(app.Spec.Replicas)
			deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: app.Selector()}
			want := corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: app.Labels, Annotations: annotations},
				Spec:       app.Spec.Pod,
			}
			// Assigning the template drops the server's defaults, and so always causes an update.
			if r.style == createOrUpdate || !equality.Semantic.DeepDerivative(want, deployment.Spec.Template) {
				deployment.Spec.Template = *want.DeepCopy()
			}
		}),
	)
}

// readyPods counts the ready pods of an App.
func (r *reconciler) readyPods(ctx context.Context, app *workload.App) (ready int32, err error) {
	var pods corev1.PodList
	err = r.List(ctx, &pods, client.InNamespace(app.Namespace), client.MatchingLabels(app.Selector()))
	for i := range pods.Items {
		if workload.Ready(&pods.Items[i]) {
			ready++
		}
	}
	return ready, err
}

// writeStatus patches the number of ready pods and the Ready condition.
func (r *reconciler) writeStatus(ctx context.Context, app *workload.App) error {
	readyPods, err := r.readyPods(ctx, app)
	if err != nil {
		return err
	}

	before := app.DeepCopy()
	app.Status.ObservedGeneration = app.Generation
	app.Status.ReadyPods = readyPods
	ready := metav1.Condition{
		Type:               "Ready",
		Status:             metav1.ConditionTrue,
		Reason:             "PodsReady",
		ObservedGeneration: app.Generation,
		Message:            fmt.Sprintf("%d of %d pods are ready", app.Status.ReadyPods, app.Spec.Replicas),
	}
	if app.Status.ReadyPods < app.Spec.Replicas {
		ready.Status, ready.Reason = metav1.ConditionFalse, "PodsNotReady"
	}
	meta.SetStatusCondition(&app.Status.Conditions, ready)

	if r.style != createOrUpdate && equality.Semantic.DeepEqual(before.Status, app.Status) {
		return nil
	}
	return r.Status().Patch(ctx, app, client.MergeFrom(before))
}

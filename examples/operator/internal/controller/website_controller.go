// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package controller holds the reconcilers.
package controller

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

// +kubebuilder:rbac:groups=web.example.com,resources=websites,verbs=get;list;watch
// +kubebuilder:rbac:groups=web.example.com,resources=websites/status,verbs=patch
// +kubebuilder:rbac:groups=web.example.com,resources=websites/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=apps,resources=deployments,verbs=get;list;watch;create;patch;delete

// WebsiteReconciler keeps a Deployment and a Service for each Website.
type WebsiteReconciler struct {
	client.Client
}

// SetupWithManager has Reconcile called when an object changes, or anything that Reconcile has read for it: its Secret or a child.
// With IgnoreOwnStatus, the status that keep.Status writes is no reason to call it again. So a reconciler that sets status.phase
// and returns stops there, with Ready=True. Do the next phase in the same call instead.
func (r *WebsiteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	// Eight workers reconcile different objects at the same time. Use one worker if several objects
	// act on the same thing, such as a pool of addresses or a map in r.
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Website{}, builder.IgnoreOwnStatus).
		TrackReads().
		WithOptions(controller.Options{MaxConcurrentReconciles: 8}).
		Complete(r)
}

// Reconcile may be called at any time and any number of times. keep.Status turns the result of sync into conditions.
func (r *WebsiteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Website
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // deleted: the garbage collector deletes the children
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

// sync makes the cluster match the spec. After an error it is called again, with backoff.
// keep.Status overwrites the conditions Ready, Reconciling and Stalled, so do not set them here.
// A nil error means Ready=True, even with RequeueAfter. For Ready=False, return keep.Waiting.
func (r *WebsiteReconciler) sync(ctx context.Context, obj *v1alpha1.Website) (ctrl.Result, error) {
	var secret corev1.Secret
	if name := obj.Spec.SecretName; name != "" {
		if err := r.Get(ctx, client.ObjectKey{Namespace: obj.Namespace, Name: name}, &secret); apierrors.IsNotFound(err) {
			return ctrl.Result{}, keep.Waiting("SecretMissing", "Secret %s does not exist", name)
		} else if err != nil {
			return ctrl.Result{}, err
		}
	}
	// Apply deletes the children of these kinds that it is no longer given. It never touches an object of somebody else.
	// Pass a child with data, such as a PVC, as keep.With(pvc, keep.Retain). Otherwise it is deleted too, at the latest with obj.
	children := keep.Children{FieldOwner: "website-controller", Kinds: []client.ObjectList{&appsv1.DeploymentList{}, &corev1.ServiceList{}}}
	deployment := desiredDeployment(obj, &secret)
	if err := children.Apply(ctx, r.Client, obj, deployment, desiredService(obj)); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, keep.Ready(deployment) // Apply has filled in its status
}

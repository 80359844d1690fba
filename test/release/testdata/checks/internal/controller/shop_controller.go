// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/intstr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/guides"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=shops,verbs=get;list;watch
// +kubebuilder:rbac:groups=shop.example.com,resources=shops/status,verbs=patch
// +kubebuilder:rbac:groups=shop.example.com,resources=shops/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete

// ShopReconciler is the example of a new project, with the guides' recipe for keep.Initial. The
// functions that build its children are the generated ones.
type ShopReconciler struct{ client.Client }

func (r *ShopReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Shop{}, builder.IgnoreOwnStatus).TrackReads().Complete(r)
}

func (r *ShopReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Shop
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

func (r *ShopReconciler) sync(ctx context.Context, obj *v1alpha1.Shop) (ctrl.Result, error) {
	var secret corev1.Secret
	if name := obj.Spec.SecretName; name != "" {
		err := r.Get(ctx, client.ObjectKey{Namespace: obj.Namespace, Name: name}, &secret)
		if apierrors.IsNotFound(err) {
			return ctrl.Result{}, keep.Waiting("SecretMissing", "Secret %s does not exist", name)
		}
		if err != nil {
			return ctrl.Result{}, err
		}
	}

	deployment := desiredDeployment(obj, &secret)
	autoscaled, err := guides.Autoscaled(ctx, r.Client, deployment)
	if err != nil {
		return ctrl.Result{}, err
	}

	service := desiredService(obj)
	if planted.Is("no targetPort") {
		service.Spec.Ports[0].TargetPort = intstr.IntOrString{}
	}

	children := keep.Children{FieldOwner: "shop", Kinds: []client.ObjectList{&appsv1.DeploymentList{}, &corev1.ServiceList{}}}
	if err := children.Apply(ctx, r.Client, obj, autoscaled, service); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, keep.Ready(deployment)
}

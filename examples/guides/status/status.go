// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// +kubebuilder:rbac:groups=web.example.com,resources=sites,verbs=get;list;watch
// +kubebuilder:rbac:groups=web.example.com,resources=sites/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch

type SiteReconciler struct{ client.Client }

func (r *SiteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(r)
}

func (r *SiteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var site v1alpha1.Site
	if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &site, r.sync)
}

func (r *SiteReconciler) sync(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
	name := site.Spec.SecretName
	if name == "" {
		site.Status.User = "anonymous"
		return ctrl.Result{}, nil
	}

	var secret corev1.Secret
	err := r.Get(ctx, client.ObjectKey{Namespace: site.Namespace, Name: name}, &secret)
	if apierrors.IsNotFound(err) {
		return ctrl.Result{}, keep.Waiting("SecretMissing", "Secret %s does not exist", name)
	}
	if err != nil {
		return ctrl.Result{}, err
	}

	if len(secret.Data["user"]) == 0 {
		return ctrl.Result{}, keep.Stalled("SecretInvalid", "Secret %s needs the key user", name)
	}
	site.Status.User = string(secret.Data["user"])
	return ctrl.Result{}, nil
}

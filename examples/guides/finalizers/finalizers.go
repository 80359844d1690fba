// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// +kubebuilder:rbac:groups=web.example.com,resources=sites,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=web.example.com,resources=sites/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch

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
	routes := &corev1.ConfigMap{Namespace: site.Namespace, Name: "routes"}

	cleanUp := func() error {
		removeKey := fmt.Appendf(nil, `{"data":{%q:null}}`, site.Name)
		err := r.Patch(ctx, routes, client.RawPatch(types.MergePatchType, removeKey))
		return client.IgnoreNotFound(err) // without the ConfigMap, there is nothing to clean up
	}
	done, err := keep.Finalizer(ctx, r.Client, site, "web.example.com/route", cleanUp)
	if done {
		return ctrl.Result{}, err
	}

	// The finalizer is now in place, so the Site's key cannot be left behind.
	_, err = controllerutil.CreateOrPatch(ctx, r.Client, routes, func() error {
		if routes.Data == nil {
			routes.Data = map[string]string{}
		}
		routes.Data[site.Name] = "/" + site.Name
		return nil
	})
	return ctrl.Result{}, err
}

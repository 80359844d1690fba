// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package references

import (
	"context"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// +kubebuilder:rbac:groups=web.example.com,resources=sites,verbs=get;list;watch
// +kubebuilder:rbac:groups=web.example.com,resources=sites/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch;delete

type SiteReconciler struct{ client.Client }

func (r *SiteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Site{}).TrackReads().Complete(r)
}

func (r *SiteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var site v1alpha1.Site
	if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	var secret corev1.Secret
	if site.Spec.SecretName != "" {
		key := client.ObjectKey{Namespace: site.Namespace, Name: site.Spec.SecretName}
		if err := r.Get(ctx, key, &secret); client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, err
		}
	}

	var pages corev1.ConfigMapList
	ofSite := client.MatchingLabels{"site": site.Name}
	if err := r.List(ctx, &pages, client.InNamespace(site.Namespace), ofSite); err != nil {
		return ctrl.Result{}, err
	}

	config := &corev1.ConfigMap{
		Namespace: site.Namespace,
		Name:      site.Name + "-config",
		Data: map[string]string{
			"user":  string(secret.Data["user"]),
			"pages": strconv.Itoa(len(pages.Items)),
		},
	}
	children := keep.Children{
		FieldOwner: "site-operator",
		Kinds:      []client.ObjectList{&corev1.ConfigMapList{}},
	}
	return ctrl.Result{}, children.Apply(ctx, r.Client, &site, config)
}

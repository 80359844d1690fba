// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
)

// siteReconciler is the operator under test. For each Site, it keeps a ConfigMap with the user from
// the Site's Secret and the names of its pages. A page is a ConfigMap with the label site=NAME.
type siteReconciler struct{ client.Client }

// setUpSiteController declares no watch for Secrets or ConfigMaps. TrackReads must add them.
func setUpSiteController(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&Site{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(&siteReconciler{mgr.GetClient()})
}

var children = keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}

func (r *siteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var site Site
	if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	// A missing Secret gives an empty user.
	var secret corev1.Secret
	err := r.Get(ctx, client.ObjectKey{Namespace: site.Namespace, Name: site.Spec.Secret}, &secret)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, err
	}

	var pages corev1.ConfigMapList
	err = r.List(ctx, &pages, client.InNamespace(site.Namespace), client.MatchingLabels{"site": site.Name})
	if err != nil {
		return ctrl.Result{}, err
	}

	return ctrl.Result{}, children.Apply(ctx, r.Client, &site, desiredConfig(&site, &secret, pages.Items))
}

func desiredConfig(site *Site, secret *corev1.Secret, pages []corev1.ConfigMap) *corev1.ConfigMap {
	data := map[string]string{"user": string(secret.Data["user"]), "pages": joinNames(pages)}
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name + "-config"},
		Data:       data,
	}
}

// joinNames returns a string such as "/about/home".
func joinNames(pages []corev1.ConfigMap) (all string) {
	for _, page := range pages {
		all += "/" + page.Name
	}
	return all
}

// withLiveSecrets returns options with which Secrets are read from the server, not from the cache.
func withLiveSecrets() ctrl.Options {
	return ctrl.Options{
		Client: client.Options{
			Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}},
		},
	}
}

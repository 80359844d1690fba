// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=sites;sites/status;sites/finalizers,verbs=get;list;watch;patch;update
// +kubebuilder:rbac:groups=other.example.com,resources=certificates,verbs=get;list;watch;create;patch;delete

// SiteReconciler keeps a Certificate of another project, and waits until that has been issued.
type SiteReconciler struct{ client.Client }

func (r *SiteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).TrackReads().Complete(r)
}

func (r *SiteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Site
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

func (r *SiteReconciler) sync(ctx context.Context, obj *v1alpha1.Site) (ctrl.Result, error) {
	certificate := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "other.example.com/v1",
		"kind":       "Certificate",
		"metadata":   map[string]any{"namespace": obj.Namespace, "name": obj.Name},
		"spec":       map[string]any{"subject": obj.Spec.Description},
	}}
	certificates := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "other.example.com/v1", "kind": "CertificateList"}}

	children := keep.Children{FieldOwner: "site", Kinds: []client.ObjectList{certificates}}
	if err := children.Apply(ctx, r.Client, obj, certificate); err != nil {
		return ctrl.Result{}, err
	}

	issued, _, err := unstructured.NestedInt64(certificate.Object, "status", "observedGeneration")
	if err == nil && issued != certificate.GetGeneration() {
		return ctrl.Result{}, keep.Waiting("NotIssued", "the Certificate has not been issued")
	}
	return ctrl.Result{}, err
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"
	"errors"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// SyncServer extends SyncInStages with the scale subresource, spec.suspend and an optional
// ServiceMonitor. To use it, also copy children.go and stages.go.
//
// If you add another child, such as a PVC, apply it after the spec.suspend check. Otherwise the
// operator would recreate that child while someone has suspended the Site to replace it by hand.
func (r *SiteReconciler) SyncServer(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
	stored, err := r.reportScale(ctx, site)
	if err != nil {
		return ctrl.Result{}, err
	}

	if site.Spec.Suspend && site.DeletionTimestamp == nil {
		return ctrl.Result{}, keep.Waiting("Suspended", "spec.suspend is true")
	}

	if err := r.scale(ctx, stored, deployment(site)); err != nil {
		return ctrl.Result{}, err
	}

	result, err := r.SyncInStages(ctx, site)
	return result, errors.Join(err, r.applyMonitor(ctx, site))
}

// reportScale sets the replica count and the selector in the Site's status, which the scale
// subresource exposes. It returns the stored Deployment, or nil if the Site has none.
//
// It has to read the Deployment itself, because ApplyStages doesn't fill in a child that is still
// waiting for an earlier stage.
func (r *SiteReconciler) reportScale(
	ctx context.Context, site *v1alpha1.Site,
) (*appsv1.Deployment, error) {
	desired, stored := deployment(site), &appsv1.Deployment{}
	key := client.ObjectKeyFromObject(desired)
	if err := r.Get(ctx, key, stored); client.IgnoreNotFound(err) != nil {
		return nil, err
	}

	// An autoscaler uses this selector to find the pods.
	site.Status.Selector = metav1.FormatLabelSelector(desired.Spec.Selector)

	if !metav1.IsControlledBy(stored, site) {
		// The Deployment is missing or is not this Site's, so it must not be counted or scaled.
		site.Status.Replicas = 0
		return nil, nil
	}
	site.Status.Replicas = stored.Status.Replicas
	return stored, nil
}

// scale patches only the replica count, so that the old pods can be scaled while the new image is
// waiting for its migration. The Site's spec.replicas must have a default.
func (r *SiteReconciler) scale(ctx context.Context, stored, desired *appsv1.Deployment) error {
	if stored == nil || *stored.Spec.Replicas == *desired.Spec.Replicas {
		return nil
	}

	before := stored.DeepCopy()
	stored.Spec.Replicas = desired.Spec.Replicas
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	return r.Patch(ctx, stored, patch)
}

// +kubebuilder:rbac:groups=monitoring.coreos.com,resources=servicemonitors,verbs=get;list;watch;create;patch;delete

// applyMonitor applies a ServiceMonitor if the cluster has its CRD.
func (r *SiteReconciler) applyMonitor(ctx context.Context, site *v1alpha1.Site) error {
	list := &unstructured.UnstructuredList{}
	kind := schema.FromAPIVersionAndKind("monitoring.coreos.com/v1", "ServiceMonitorList")
	list.SetGroupVersionKind(kind)
	monitors := keep.Children{FieldOwner: "site-monitor", Kinds: []client.ObjectList{list}}

	err := monitors.Apply(ctx, r.Client, site, serviceMonitor(site))
	if meta.IsNoMatchError(err) {
		return nil // the CRD is not installed
	}
	return err
}

// serviceMonitor returns an unstructured ServiceMonitor, which requires neither Prometheus' Go
// module nor an entry in the scheme. It selects the Service by label and the port by name.
func serviceMonitor(site *v1alpha1.Site) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "monitoring.coreos.com/v1",
		"kind":       "ServiceMonitor",
		"metadata":   map[string]any{"namespace": site.Namespace, "name": site.Name},
		"spec": map[string]any{
			"selector":  map[string]any{"matchLabels": map[string]any{"site": site.Name}},
			"endpoints": []any{map[string]any{"port": "http"}},
		},
	}}
}

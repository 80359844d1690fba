// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=plugins;plugins/status;plugins/finalizers,verbs=get;list;watch;patch;update
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,verbs=create;patch
// +kubebuilder:rbac:groups=plugin.example.com,resources=widgets,verbs=create;patch

// PluginReconciler keeps a CRD and an object of that CRD. Both go when their Plugin is deleted.
type PluginReconciler struct{ client.Client }

func (r *PluginReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Plugin{}, builder.IgnoreOwnStatus).TrackReads().Complete(r)
}

func (r *PluginReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Plugin
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

const widgetCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.plugin.example.com}
spec:
  group: plugin.example.com
  names: {kind: Widget, plural: widgets}
  scope: Cluster
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
`

const widget = `
apiVersion: plugin.example.com/v1
kind: Widget
metadata: {name: standard}
`

// sync fails until the API server serves the new CRD, and is then retried.
func (r *PluginReconciler) sync(ctx context.Context, obj *v1alpha1.Plugin) (ctrl.Result, error) {
	for _, manifest := range []string{widgetCRD, widget} {
		child := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(manifest), child); err != nil {
			return ctrl.Result{}, err
		}
		if err := ctrl.SetControllerReference(obj, child, r.Scheme()); err != nil {
			return ctrl.Result{}, err
		}
		if err := r.Apply(ctx, client.ApplyConfigurationFromUnstructured(child), client.FieldOwner("plugin")); err != nil {
			return ctrl.Result{}, err
		}
	}
	return ctrl.Result{}, nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get;list;watch

type Labeller struct{ client.Client }

func (r *Labeller) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).TrackReads().Complete(r)
}

func (r *Labeller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var cm corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &cm); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // a deleted object needs no label
	}
	if cm.Annotations["example.com/copy-team"] != "true" {
		return ctrl.Result{}, nil // this ConfigMap has not opted in
	}

	var ns corev1.Namespace
	if err := r.Get(ctx, client.ObjectKey{Name: cm.Namespace}, &ns); err != nil {
		return ctrl.Result{}, err
	}
	if cm.Labels["team"] == ns.Labels["team"] {
		return ctrl.Result{}, nil // nothing is missing
	}

	before := cm.DeepCopy()
	metav1.SetMetaDataLabel(&cm.ObjectMeta, "team", ns.Labels["team"])
	return ctrl.Result{}, r.Patch(ctx, &cm, client.MergeFrom(before))
}

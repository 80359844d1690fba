// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// infoName is the name of the ConfigMaps.
const infoName = "cluster-info"

// infoAnnotation marks our ConfigMaps, because a restore removes their owner references.
const infoAnnotation = "fleet.example.com/managed"

// clusterInfo is the reconciler. It works as for one cluster, except that it looks up the client.
type clusterInfo struct{ fleet *fleet }

// Reconcile writes the ConfigMap of one namespace.
func (r *clusterInfo) Reconcile(ctx context.Context, req request) (ctrl.Result, error) {
	c := r.fleet.client(req.Cluster)
	if c == nil {
		return ctrl.Result{}, nil // the cluster has left
	}
	var ns corev1.Namespace
	if err := c.Get(ctx, req.NamespacedName, &ns); err != nil || ns.DeletionTimestamp != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	info := &corev1.ConfigMap{Namespace: ns.Name, Name: infoName}
	_, err := ctrl.CreateOrUpdate(ctx, c, info, func() error {
		isRestored := metav1.GetControllerOf(info) == nil && metav1.HasAnnotation(info.ObjectMeta, infoAnnotation)
		if info.ResourceVersion != "" && !isRestored && !metav1.IsControlledBy(info, &ns) {
			return nil // somebody else's, such as that of kubeadm in kube-public: CreateOrUpdate would overwrite it
		}
		metav1.SetMetaDataAnnotation(&info.ObjectMeta, infoAnnotation, "true")
		info.Data = map[string]string{"name": req.Cluster}
		return ctrl.SetControllerReference(&ns, info, c.Scheme())
	})
	return ctrl.Result{}, err
}

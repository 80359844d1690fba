// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// +kubebuilder:webhook:path=/mutate--v1-service,mutating=true,failurePolicy=fail,sideEffects=None,groups="",resources=services,verbs=create,versions=v1,name=mservice-v1.kb.io,admissionReviewVersions=v1,patch=`{"namespaceSelector":{"matchExpressions":[{"key":"kubernetes.io/metadata.name","operator":"NotIn","values":["kube-system","mesh-system"]},{"key":"control-plane","operator":"NotIn","values":["true"]},{"key":"kubernetes.azure.com/managedby","operator":"NotIn","values":["aks"]}]}}`

// SetupServiceWebhookWithManager registers the defaulter.
func SetupServiceWebhookWithManager(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr, &corev1.Service{}).WithDefaulter(&ServiceDefaulter{Reader: mgr.GetAPIReader()}).Complete()
}

// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get

// ServiceDefaulter defaults the class of a new load balancer from an annotation on its namespace.
type ServiceDefaulter struct{ Reader client.Reader }

// Default sets the class, unless the Service has one.
func (d *ServiceDefaulter) Default(ctx context.Context, obj *corev1.Service) error {
	if obj.Spec.Type != corev1.ServiceTypeLoadBalancer || obj.Spec.LoadBalancerClass != nil {
		return nil
	}
	var namespace corev1.Namespace
	if err := d.Reader.Get(ctx, client.ObjectKey{Name: obj.Namespace}, &namespace); err != nil {
		return fmt.Errorf("read the namespace: %w", err)
	}
	if class := namespace.Annotations["mesh/load-balancer-class"]; class != "" {
		obj.Spec.LoadBalancerClass = &class
	}
	return nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	ctrl "github.com/wherry-dev/wherry"
)

// SetupPodWebhookWithManager registers the injector.
func SetupPodWebhookWithManager(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr, &corev1.Pod{}).WithDefaulter(&PodDefaulter{}).Complete()
}

// +kubebuilder:webhook:path=/mutate--v1-pod,mutating=true,failurePolicy=fail,sideEffects=None,groups="",resources=pods,verbs=create,versions=v1,name=mpod-v1.kb.io,admissionReviewVersions=v1,patch=`{"namespaceSelector":{"matchExpressions":[{"key":"kubernetes.io/metadata.name","operator":"NotIn","values":["kube-system","mesh-system"]},{"key":"control-plane","operator":"NotIn","values":["true"]},{"key":"kubernetes.azure.com/managedby","operator":"NotIn","values":["aks"]}]},"objectSelector":{"matchLabels":{"mesh/inject":"true"}}}`

// PodDefaulter adds a sidecar to each new pod that has the label mesh/inject=true.
type PodDefaulter struct{}

// Default adds the sidecar unless the pod already has it.
func (*PodDefaulter) Default(_ context.Context, pod *corev1.Pod) error {
	size := corev1.ResourceList{
		"cpu":    resource.MustParse("50m"),
		"memory": resource.MustParse("32Mi"),
	}
	sidecar := corev1.Container{
		Name:    "mesh-proxy",
		Image:   "busybox:1.37",
		Command: []string{"sh", "-c", "trap exit TERM; httpd -f -p 127.0.0.1:15000 & wait $!"},
		// This policy keeps an init container running alongside the other containers.
		RestartPolicy: new(corev1.ContainerRestartPolicyAlways),
		Resources:     corev1.ResourceRequirements{Requests: size, Limits: size},
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			RunAsUser:                new(int64(65534)), // the image names no user
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{
				Type: corev1.SeccompProfileTypeRuntimeDefault,
			},
		},
	}
	all := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	if !slices.ContainsFunc(all, func(c corev1.Container) bool { return c.Name == sidecar.Name }) {
		pod.Spec.InitContainers = append(pod.Spec.InitContainers, sidecar)
	}
	return nil
}

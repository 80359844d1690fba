// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// podLabels returns the pod labels for one part of a Database. Add any extra labels here.
func podLabels(db *Database, part string) map[string]string {
	return selectorLabels(db, part)
}

// selectorLabels returns the labels that select the pods of one part, such as "server". Never
// change them: a workload's selector is immutable, and the Service would lose the running pods.
//
// The key for the name belongs to this operator, so that the selector matches no other application's
// pods. With app.kubernetes.io/instance, Argo CD could also mistake the server's PVC for its own.
func selectorLabels(db *Database, part string) map[string]string {
	return map[string]string{
		"data.example.com/database":   db.Name,
		"app.kubernetes.io/component": part,
	}
}

// podTemplate returns a template for single-container pods. It sets the container's name, resources
// and security context, so that the pods are admitted in a namespace with a quota and the
// "restricted" Pod Security level.
func podTemplate(db *Database, part string, container corev1.Container) corev1.PodTemplateSpec {
	container.Name = part

	// A ResourceQuota can require all four values. The autoscaler also needs the CPU request,
	// because it measures load relative to it.
	container.Resources = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{
			"cpu":    resource.MustParse("10m"),
			"memory": resource.MustParse("256Mi"),
		},
		Limits: corev1.ResourceList{
			"cpu":    resource.MustParse("1"),
			"memory": resource.MustParse("1Gi"),
		},
	}

	// The "restricted" level requires these two settings and the two pod-level ones below.
	container.SecurityContext = &corev1.SecurityContext{
		AllowPrivilegeEscalation: new(false),
		Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}

	return corev1.PodTemplateSpec{
		Labels: podLabels(db, part),
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{container},
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot: new(true),
				SeccompProfile: &corev1.SeccompProfile{
					Type: corev1.SeccompProfileTypeRuntimeDefault,
				},
			},
		},
	}
}

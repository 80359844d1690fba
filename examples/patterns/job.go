// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// jobSpec returns the spec of a Job that runs an image with its arguments.
//
// The operator creates the Job with its own rights, so decide everything else here. A user who
// could choose a service account, a volume or a variable's source could read the namespace's
// Secrets through the Job.
//
// Don't set TTLSecondsAfterFinished, or a Job can vanish while the operator is down. Its result
// would be lost, and a workflow would run it again.
func jobSpec(job api.Job) batchv1.JobSpec {
	container := corev1.Container{
		Name:  "main",
		Image: job.Image,
		Args:  job.Args,

		// A namespace with a quota requires these.
		Resources: corev1.ResourceRequirements{
			Limits: corev1.ResourceList{
				corev1.ResourceCPU:    resource.MustParse("500m"),
				corev1.ResourceMemory: resource.MustParse("256Mi"),
			},
		},

		// These meet the "restricted" Pod Security Standard.
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			AllowPrivilegeEscalation: new(false),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile:           &corev1.SeccompProfile{Type: "RuntimeDefault"},
		},
	}

	pod := corev1.PodSpec{
		Containers:                   []corev1.Container{container},
		RestartPolicy:                corev1.RestartPolicyNever,
		AutomountServiceAccountToken: new(false),
	}
	return batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod}}
}

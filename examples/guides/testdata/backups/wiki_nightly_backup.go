// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/wiki/api/v1alpha1"
)

// +kubebuilder:rbac:groups=batch,resources=cronjobs,verbs=get;list;watch;create;patch;delete

// wikiNightlyBackup returns a CronJob that reads the volume while the server is running. Pass it to
// Apply in applyChildren.
func wikiNightlyBackup(obj *v1alpha1.Wiki) *batchv1.CronJob {
	backup := wikiContainer(obj, "backup", "your-backup-command", "/data")
	for i, mount := range backup.VolumeMounts {
		if mount.Name == "data" {
			backup.VolumeMounts[i].ReadOnly = true // the server remains the only writer
		}
	}

	pod := wikiPodSpec(obj)
	pod.RestartPolicy, pod.InitContainers = corev1.RestartPolicyNever, nil
	pod.Containers = []corev1.Container{backup}

	// A ReadWriteOnce volume can only be shared with pods on the server's node.
	pod.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
			LabelSelector: &metav1.LabelSelector{MatchLabels: wikiSelector(obj)},
			TopologyKey:   corev1.LabelHostname,
		}},
	}}

	return &batchv1.CronJob{
		Namespace: obj.Namespace,
		Name:      obj.Name,
		Spec: batchv1.CronJobSpec{
			Schedule:          "0 3 * * *",
			Suspend:           new(obj.Spec.Suspend),
			ConcurrencyPolicy: batchv1.ForbidConcurrent,

			// Without this, resuming obj would start a missed backup beside the migration.
			StartingDeadlineSeconds: new(int64(10 * 60)),

			// Keep no finished pods, because they would block the replacement of the PVC.
			SuccessfulJobsHistoryLimit: new(int32(0)),
			FailedJobsHistoryLimit:     new(int32(0)),

			JobTemplate: batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{
				// Without a deadline, a backup that hangs would prevent all later ones.
				ActiveDeadlineSeconds: new(int64(12 * 60 * 60)),
				Template:              corev1.PodTemplateSpec{Spec: pod},
			}},
		},
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/wiki/api/v1alpha1"
)

// +kubebuilder:rbac:groups=batch,resources=cronjobs,verbs=get;list;watch;create;patch;delete

// wikiBackupLabel holds the name of the Wiki on the Jobs and pods of its nightly backups.
const wikiBackupLabel = "tools.example.com/backup-of"

// checkNightlyBackup returns an error from the time that a backup fails until another one succeeds.
// Call it last in sync, so that it holds back no other work.
func (r *WikiReconciler) checkNightlyBackup(ctx context.Context, obj *v1alpha1.Wiki) error {
	var cronJob batchv1.CronJob
	if err := r.Get(ctx, client.ObjectKeyFromObject(obj), &cronJob); err != nil {
		return err
	}

	// While a backup runs, the CronJob doesn't say how the one before it ended, so a condition
	// remembers that.
	const backupFailed = "BackupFailed"
	began, succeeded := cronJob.Status.LastScheduleTime, cronJob.Status.LastSuccessfulTime
	switch {
	case began == nil, succeeded != nil && !succeeded.Before(began):
		meta.RemoveStatusCondition(&obj.Status.Conditions, backupFailed)
	case len(cronJob.Status.Active) == 0:
		meta.SetStatusCondition(&obj.Status.Conditions, metav1.Condition{
			Type:   backupFailed,
			Status: metav1.ConditionTrue,
			Reason: "JobFailed",
			Message: fmt.Sprintf("the nightly backup has failed; to see why, run: "+
				"kubectl describe jobs,pods -n %s -l %s=%s", obj.Namespace, wikiBackupLabel, obj.Name),
		})
	}

	if failure := meta.FindStatusCondition(obj.Status.Conditions, backupFailed); failure != nil {
		return keep.Waiting(backupFailed, "%s", failure.Message)
	}
	return nil
}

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

			// A finished pod blocks the replacement of the PVC, so keep only those of the last failed
			// Job, whose logs say what went wrong.
			SuccessfulJobsHistoryLimit: new(int32(0)),
			FailedJobsHistoryLimit:     new(int32(1)),

			JobTemplate: batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{
				// Without a deadline, a backup that hangs would prevent all later ones.
				ActiveDeadlineSeconds: new(int64(12 * 60 * 60)),
				Template: corev1.PodTemplateSpec{
					Labels: map[string]string{wikiBackupLabel: obj.Name}, // the Job inherits them
					Spec:   pod,
				},
			}},
		},
	}
}

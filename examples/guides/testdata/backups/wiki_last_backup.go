// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/wiki/api/v1alpha1"
)

// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;list;watch;create;patch;delete

// lastBackup backs up the volume before obj disappears. Call it first in sync, and return err if
// done is true.
func (r *WikiReconciler) lastBackup(ctx context.Context, obj *v1alpha1.Wiki) (done bool, err error) {
	const skip = "tools.example.com/skip-backup"
	return keep.Finalizer(ctx, r.Client, obj, "tools.example.com/backup", func() error {
		if obj.Annotations[skip] == "true" || !wikiHasHadData(obj) {
			return nil
		}
		err := r.backUp(ctx, obj)
		if err == nil {
			return nil
		}

		// A terminating namespace accepts no Job, so waiting would block its deletion forever.
		dryRun := r.Create(ctx, wikiBackupJob(obj), client.DryRunAll)
		if apierrors.HasStatusCause(dryRun, corev1.NamespaceTerminatingCause) {
			return nil
		}
		return fmt.Errorf("the last backup is waiting (to skip it, set the annotation %s=true): %w", skip, err)
	})
}

// wikiHasHadData reports whether obj has ever had a PVC or a password. A restored object may have
// only Wherry's annotation, or only has-data if its controller kept that record itself.
func wikiHasHadData(obj *v1alpha1.Wiki) bool {
	return meta.IsStatusConditionTrue(obj.Status.Conditions, "HasData") ||
		metav1.HasAnnotation(obj.ObjectMeta, "wherry.dev/data") ||
		metav1.HasAnnotation(obj.ObjectMeta, "tools.example.com/has-data")
}

// backUp stops the pod, and returns nil once the backup Job has succeeded.
func (r *WikiReconciler) backUp(ctx context.Context, obj *v1alpha1.Wiki) error {
	// Somebody may replace the PVC during a suspension, so the backup starts over afterwards.
	backup := keep.Children{FieldOwner: "wiki-backup", Kinds: []client.ObjectList{&batchv1.JobList{}}}
	if obj.Spec.Suspend {
		return cmp.Or(backup.Delete(ctx, r.Client, obj), r.suspend(ctx, obj))
	}

	// If anything is missing, leave the running pod alone: it may have the only copy.
	if _, _, err := r.applyData(ctx, obj); err != nil {
		// Apply never tries to create a lost PVC, so a refused one has never had data.
		pvc := wikiPVC(obj)
		isRefused := apierrors.IsForbidden(err) || apierrors.IsInvalid(err)
		if isRefused && apierrors.IsNotFound(r.live.Get(ctx, client.ObjectKeyFromObject(pvc), pvc)) {
			return nil
		}
		return err
	}

	server := keep.Children{
		FieldOwner: "wiki-controller", // as in applyChildren
		Kinds:      []client.ObjectList{&appsv1.StatefulSetList{}},
	}
	if err := server.Delete(ctx, r.Client, obj); err != nil {
		return err
	}
	pod := client.ObjectKey{Namespace: obj.Namespace, Name: obj.Name + "-0"}
	if err := r.live.Get(ctx, pod, &corev1.Pod{}); err == nil {
		return keep.Waiting("Stopping", "the pod %s has not stopped yet", pod.Name)
	} else if !apierrors.IsNotFound(err) {
		return err
	}

	job := keep.With(wikiBackupJob(obj), keep.Once)
	return backup.ApplyStages(ctx, r.Client, obj, []client.Object{job})
}

// wikiBackupJob returns a Job that has the server's volume, credentials and placement.
func wikiBackupJob(obj *v1alpha1.Wiki) *batchv1.Job {
	pod := wikiPodSpec(obj)
	pod.RestartPolicy, pod.InitContainers = corev1.RestartPolicyNever, nil
	pod.Containers = []corev1.Container{wikiContainer(obj, "backup", "your-backup-command", "/data")}
	return &batchv1.Job{
		Namespace: obj.Namespace,
		Name:      obj.Name + "-backup",
		Spec:      batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod}},
	}
}

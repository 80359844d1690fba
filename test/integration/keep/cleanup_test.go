// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// These tests use an operator whose finalizer runs a backup Job before a Site is removed.
const backupFinalizer = "example.com/backup"

// An owner that is being deleted gets no new children, except from the cleanup of its finalizer.
func TestCleanUpCreatesAJob(t *testing.T) {
	f := newFixture(t)
	f.addFinalizer(f.site, backupFinalizer)
	f.delete(f.site)
	f.reload(f.site)

	// Outside keep.Finalizer, the Job is refused.
	err := backUp(t.Context(), f.site)
	f.wantError(err, "its owner is being deleted")

	// Inside, the Job is created, and the Site polls for its completion.
	result, err := keep.Status(t.Context(), liveClient, f.site, finalizeWithBackup)
	f.must(err)
	if result.RequeueAfter <= 0 {
		t.Errorf("got the result %+v, want a RequeueAfter", result)
	}
	f.wantConditions(reconciling("ChildNotReady"))
	f.wantControlledBySite(jobFor(f.site, "backup"))
}

// No Job can be created in a terminating namespace. The cleanup must be able to recognize that
// error, or its finalizer would block the namespace forever.
func TestCleanUpInADeletedNamespace(t *testing.T) {
	f := newFixture(t)
	f.addFinalizer(f.site, backupFinalizer)
	f.delete(f.site)
	f.delete(namespaceNamed(f.ns))
	f.waitUntilCreateIsRejected(f.configMap("probe", ""))
	f.reload(f.site)

	_, err := keep.Status(t.Context(), liveClient, f.site, finalizeWithBackup)

	f.must(err)
	f.wantGone(f.site)
}

// finalizeWithBackup removes the finalizer of a deleted Site once backUp has succeeded.
func finalizeWithBackup(ctx context.Context, site *Site) (ctrl.Result, error) {
	cleanUp := func() error { return backUp(ctx, site) }
	_, err := keep.Finalizer(ctx, liveClient, site, backupFinalizer, cleanUp)
	return ctrl.Result{}, err
}

// backUp creates the backup Job, and returns a waiting error until it is complete.
func backUp(ctx context.Context, site *Site) error {
	jobs := keep.Children{FieldOwner: "site-backup", Kinds: []client.ObjectList{&batchv1.JobList{}}}
	err := jobs.ApplyStages(ctx, liveClient, site, stage{keep.With(jobFor(site, "backup"), keep.Once)})
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return nil // go without the backup
	}
	return err
}

// jobFor returns a Job named "<site>-<task>".
func jobFor(site *Site, task string) *batchv1.Job {
	job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name + "-" + task}}
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	job.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "backup:1"}}
	return job
}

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

var lastBackup = keep.Children{FieldOwner: "site-backup", Kinds: []client.ObjectList{&batchv1.JobList{}}}

func backUp(ctx context.Context, c client.Client, site *Site) error {
	err := lastBackup.ApplyStages(ctx, c, site, []client.Object{keep.With(backupJob(site), keep.Once)})
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return nil // nothing can be created in a namespace that is being deleted
	}
	return err
}

func backupJob(site *Site) *batchv1.Job {
	job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name + "-backup"}}
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	job.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "backup:1"}}
	return job
}

// deleteWithBackup deletes the Site, and returns a reconcile whose clean-up is backUp.
func (f *fixture) deleteWithBackup() func() (ctrl.Result, error) {
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/backup"]}}`)
	f.must(live.Delete(f.Context(), f.site))
	return func() (ctrl.Result, error) {
		f.exists(f.site)
		return keep.Status(f.Context(), live, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			_, err := keep.Finalizer(ctx, live, site, "example.com/backup", func() error { return backUp(ctx, live, site) })
			return ctrl.Result{}, err
		})
	}
}

func TestCleanUpCreatesAJob(t *testing.T) {
	f := newFixture(t)
	reconcile := f.deleteWithBackup()
	f.exists(f.site)
	f.wantError(backUp(t.Context(), live, f.site), "its owner is being deleted") // outside a clean-up

	result, err := reconcile()
	f.must(err)
	if result.RequeueAfter <= 0 {
		f.Fatalf("got the result %+v, want a RequeueAfter", result)
	}
	f.equal(f.conditions(), waiting("ChildNotReady"))
	f.wantChild(backupJob(f.site))
}

func TestCleanUpInADeletedNamespace(t *testing.T) {
	f := newFixture(t)
	reconcile := f.deleteWithBackup()
	f.must(live.Delete(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.ns}}))
	f.untilError(func() error { return live.Create(t.Context(), f.configMap("probe", ""), client.DryRunAll) })
	_, err := reconcile()
	f.must(err)
	f.wantGone(f.site)
}

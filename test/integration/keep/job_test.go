// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

var restores = keep.Children{FieldOwner: "site-restore", Kinds: []client.ObjectList{&batchv1.JobList{}}}

func restoreJob(site *Site) *batchv1.Job {
	job := backupJob(site)
	job.Name = site.Name + "-restore"
	return job
}

// restoreOnce is the recipe in docs/children.md.
func restoreOnce(ctx context.Context, c client.Client, site *Site) error {
	if meta.IsStatusConditionTrue(site.Status.Conditions, "Restored") {
		return nil
	}
	err := restores.ApplyStages(ctx, c, site, []client.Object{keep.With(restoreJob(site), keep.Once)})
	if err == nil {
		meta.SetStatusCondition(&site.Status.Conditions, metav1.Condition{Type: "Restored", Status: "True", Reason: "JobComplete"})
	}
	return err
}

func TestTidiedJobDoesNotRunAgain(t *testing.T) {
	f := newFixture(t)
	reconcile := func() {
		f.exists(f.site)
		_, err := keep.Status(t.Context(), live, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			return ctrl.Result{}, restoreOnce(ctx, live, site)
		})
		f.must(err)
	}
	reconcile()
	f.equal(f.conditions(), waiting("ChildNotReady"))
	const complete = `{"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T00:00:01Z","succeeded":1,
		"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}}`
	f.must(live.Status().Patch(t.Context(), restoreJob(f.site), client.RawPatch(types.MergePatchType, []byte(complete))))
	reconcile()
	f.must(live.Delete(t.Context(), restoreJob(f.site), client.PropagationPolicy(metav1.DeletePropagationBackground)))
	reconcile()
	f.wantGone(restoreJob(f.site))
	f.wantReady()
}

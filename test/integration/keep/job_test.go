// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// restoreOnce runs a Job that must never be repeated. It records the completion in the owner's
// status, because someone may delete the finished Job. docs/stages.md links to this recipe.
func restoreOnce(ctx context.Context, c client.Client, site *Site) error {
	if meta.IsStatusConditionTrue(site.Status.Conditions, "Restored") {
		return nil
	}

	// ApplyStages returns a waiting error until the Job is complete.
	jobs := keep.Children{FieldOwner: "site-restore", Kinds: []client.ObjectList{&batchv1.JobList{}}}
	job := keep.With(jobFor(site, "restore"), keep.Once)
	if err := jobs.ApplyStages(ctx, c, site, []client.Object{job}); err != nil {
		return err
	}

	restored := metav1.Condition{Type: "Restored", Status: metav1.ConditionTrue, Reason: "JobComplete"}
	meta.SetStatusCondition(&site.Status.Conditions, restored)
	return nil
}

// With restoreOnce, a Job that is deleted after it has completed is not created again.
func TestTidiedJobDoesNotRunAgain(t *testing.T) {
	f := newFixture(t)
	job := jobFor(f.site, "restore")
	reconcileSite := func() error {
		f.reload(f.site)
		return f.runStatus(func(ctx context.Context, site *Site) error {
			return restoreOnce(ctx, liveClient, site)
		})
	}

	// The first reconcile creates the Job, and waits for it.
	f.must(reconcileSite())
	f.wantConditions(reconciling("ChildNotReady"))

	// The Job completes, and the next reconcile records that.
	f.patchStatus(job, `{
		"startTime": "2026-01-01T00:00:00Z",
		"completionTime": "2026-01-01T00:00:01Z",
		"succeeded": 1,
		"conditions": [{"type":"SuccessCriteriaMet","status":"True"}, {"type":"Complete","status":"True"}]
	}`)
	f.must(reconcileSite())

	// Someone deletes the Job. It stays deleted, and the Site stays ready.
	f.must(liveClient.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	f.must(reconcileSite())
	f.wantGone(job)
	expect.Equal(t, "Ready", f.readyCondition().Status, metav1.ConditionTrue)
}

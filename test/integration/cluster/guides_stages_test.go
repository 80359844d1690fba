// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests check which Jobs stages.go treats as a Site's migrations.

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// serveInStages starts SyncInStages, and waits until the first image serves.
func (f statefulFixture) serveInStages() {
	f.run((*guides.SiteReconciler).SyncInStages)
	f.completeJob("blog:1")
	f.awaitCondition("Ready", "Reconciled")
}

// A Job that is no migration triggers no reconcile, whether or not it belongs to the Site.
func TestGuideStagesIgnoreEventsOfOtherJobs(t *testing.T) {
	f := newStatefulFixture(t)
	var reconciles atomic.Int32
	f.run(func(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
		reconciles.Add(1)
		return r.SyncInStages(ctx, site)
	})
	f.completeJob("blog:1")
	f.awaitCondition("Ready", "Reconciled")
	unrelated := &batchv1.Job{ObjectMeta: f.objectMeta("unrelated")}
	unrelated.Spec.Template = template("unrelated", nil)
	unrelated.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	create(t, unrelated)
	create(t, newPVC(f.site.Namespace))
	scheduled := f.nightlyJob("data")
	f.finishJob(scheduled)
	before := reconciles.Load()

	// The queue merges events that come close together, so each round ends with a change of the
	// spec, whose reconcile the test waits for. That reconcile is the only one that may happen.
	const rounds = 10
	for round := range rounds {
		for _, job := range []*batchv1.Job{unrelated, scheduled} {
			f.mergePatch(job, fmt.Sprintf(`{"metadata":{"annotations":{"round":"%d"}}}`, round))
		}
		f.changeSpec(fmt.Sprintf(`{"secretName":"unused-%d"}`, round))
		f.awaitCondition("Ready", "Reconciled")
	}

	// Late events of the rollout can add a few reconciles, but the Jobs would add one in each round.
	if got, limit := int(reconciles.Load()-before), rounds+rounds/2; got > limit {
		t.Errorf("got %d reconciles for %d changes of the spec, want at most %d", got, rounds, limit)
	}
}

// A migration neither waits for the Site's scheduled Job nor prunes it.
func TestGuideStagesDoNotWaitForAScheduledJob(t *testing.T) {
	f := newStatefulFixture(t)
	f.serveInStages()
	f.nightlyJob("missing") // it never starts without its PVC

	f.changeSpec(`{"image":"blog:2"}`)

	f.completeJob("blog:2")
	f.awaitCondition("Ready", "Reconciled")
	f.expectJobs("blog:2", "example.com/nightly")
}

// Going back to the old image must not prune a migration that is still running.
func TestGuideStagesRollbackWaitsForAMigration(t *testing.T) {
	f := newStatefulFixture(t)
	f.serveInStages()
	f.changeSpec(`{"image":"blog:2"}`)
	running := f.awaitJob("blog:2")

	f.changeSpec(`{"image":"blog:1"}`)

	f.awaitCondition("Reconciling", "OtherJob: Job "+running.Name)
	f.expectJobs("blog:1", "blog:2")

	f.completeJob("blog:2")
	f.awaitCondition("Ready", "Reconciled")
	f.expectJobs("blog:1")
}

// A migration of earlier code lacks the label, but is still awaited while its image is current.
func TestGuideStagesWaitForAnUnlabelledMigration(t *testing.T) {
	f := newStatefulFixture(t)
	f.serveInStages()
	f.changeSpec(`{"image":"blog:2"}`)
	job := f.awaitJob("blog:2")
	uid := job.UID

	f.mergePatch(job, `{"metadata":{"labels":{"web.example.com/migrates":null}}}`)
	f.changeSpec(`{"replicas":2}`)

	f.awaitCondition("Reconciling", "ChildNotReady: Job "+job.Name)
	expect.Equal(t, "image during the migration", f.servedImage(), "blog:1")

	f.completeJob("blog:2")
	f.awaitCondition("Ready", "Reconciled")
	expect.Equal(t, "UID of the migration", f.awaitJob("blog:2").UID, uid)
}

// The longest name that docs/stages.md allows fits both the Job's name and its label.
func TestGuideStagesWithTheLongestName(t *testing.T) {
	f := newSiteFixture(t)
	long := &v1alpha1.Site{ObjectMeta: f.objectMeta(strings.Repeat("a", 46)), Spec: f.site.Spec}
	harness.Must(t, f.live.Create(t.Context(), long))
	f.grantRBACOf(f.site.Namespace, "children.go", "stages.go")

	f.startOperator(f.restrictedOptions(f.site.Namespace), (*guides.SiteReconciler).SyncInStages)

	f.awaitObject(long, "is ready", func() bool { return meta.IsStatusConditionTrue(long.Status.Conditions, "Ready") })
}

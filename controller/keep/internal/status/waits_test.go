// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A wait is not retried like an error. So keep.Status polls, by setting RequeueAfter, whenever the
// end of the wait might trigger no reconcile.
const defaultPoll = 10 * time.Second

// waitingWork is the work of a reconcile that ends in a Waiting error.
type waitingWork func(context.Context, *keeptest.Fixture) error

// requeueAfterWait returns the RequeueAfter of keep.Status for work, which must wait with the given
// reason. workDelay is the RequeueAfter that the reconciler itself asks for.
func requeueAfterWait(f *keeptest.Fixture, work waitingWork, reason string, workDelay time.Duration) time.Duration {
	f.T.Helper()
	result, err := keep.Status(f.Context, f, f.Site, func(ctx context.Context, _ *keeptest.Site) (reconcile.Result, error) {
		err := work(ctx, f)
		keeptest.WantReason(f.T, err, reason)
		return reconcile.Result{RequeueAfter: workDelay}, err
	})
	keeptest.Must(f.T, err)
	return result.RequeueAfter
}

// A wait for a deletion always polls, even if the reconciler asks for a longer delay.
func TestWaitForADeletionPolls(t *testing.T) {
	tests := map[string]waitingWork{
		"Apply": func(ctx context.Context, f *keeptest.Fixture) error {
			return f.Set.Apply(ctx, f, f.Site, keeptest.ConfigMap("home"))
		},
		"Delete": func(ctx context.Context, f *keeptest.Fixture) error {
			return f.Set.Delete(ctx, f, f.Site)
		},
		"Ready": func(_ context.Context, f *keeptest.Fixture) error {
			return keep.Ready(f.Reload(keeptest.ConfigMap("home")))
		},
		"an earlier stage": func(ctx context.Context, f *keeptest.Fixture) error {
			return f.Set.ApplyStages(ctx, f, f.Site, []client.Object{keeptest.ConfigMap("home")}, nil)
		},
	}
	for name, work := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMap("home"))
			f.MakeTerminating(keeptest.ConfigMap("home"))

			got := requeueAfterWait(f, work, "ChildDeleting", time.Hour)

			expect.Equal(t, "RequeueAfter", got, defaultPoll)
		})
	}

	t.Run("a terminating owner that is not the reconciled object", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		owner := keeptest.ConfigMap("owner")
		owner.UID = "owner"
		owner.DeletionTimestamp = new(metav1.Now())
		work := func(ctx context.Context, f *keeptest.Fixture) error {
			return f.Set.Apply(ctx, f, owner, keeptest.ConfigMap("home"))
		}

		got := requeueAfterWait(f, work, "Deleting", 0)

		expect.Equal(t, "RequeueAfter", got, defaultPoll)
	})
}

// Other waits poll only if the controller would miss the change, and the reconciler sets no delay.
func TestWaitForAChangePollsUnlessItIsWatched(t *testing.T) {
	waits := map[string]struct {
		work         waitingWork
		reason       string
		wantWithOwns time.Duration
	}{
		"child":          {work: waitForJob, reason: "ChildNotReady", wantWithOwns: 0},
		"joined errors":  {work: waitForJobInJoinedError, reason: "Busy", wantWithOwns: 0},
		"retained child": {work: waitForRetainedJob, reason: "ChildNotReady", wantWithOwns: defaultPoll},
		"used object":    {work: waitForMissingSecret, reason: "SecretMissing", wantWithOwns: defaultPoll},
	}
	for waitName, wait := range waits {
		controllers := map[string]struct {
			watcher reads.Watcher
			want    time.Duration
		}{
			"no controller": {watcher: nil, want: 0}, // as in a unit test
			"no watch":      {watcher: keeptest.WatchesNothing{}, want: defaultPoll},
			"Owns":          {watcher: keeptest.OwnsAllKinds{}, want: wait.wantWithOwns},
			"TrackReads":    {watcher: keeptest.TracksAllReads{}, want: 0},
		}
		for controllerName, tc := range controllers {
			t.Run(waitName+", "+controllerName, func(t *testing.T) {
				f := keeptest.NewFixture(t)
				f.Context = reads.WithWatcher(f.Context, tc.watcher)

				withoutDelay := requeueAfterWait(f, wait.work, wait.reason, 0)
				withDelay := requeueAfterWait(f, wait.work, wait.reason, time.Hour)

				expect.Equal(t, "RequeueAfter", withoutDelay, tc.want)
				expect.Equal(t, "RequeueAfter if the reconciler sets one", withDelay, time.Hour)
			})
		}
	}
}

func waitForJob(ctx context.Context, f *keeptest.Fixture) error {
	job := &batchv1.Job{ObjectMeta: keeptest.Named("run")}
	return f.Set.ApplyStages(ctx, f, f.Site, []client.Object{job})
}

func waitForJobInJoinedError(ctx context.Context, f *keeptest.Fixture) error {
	return errors.Join(keep.Waiting("Busy", "wait"), fmt.Errorf("run: %w", waitForJob(ctx, f)))
}

func waitForRetainedJob(ctx context.Context, f *keeptest.Fixture) error {
	job := &batchv1.Job{ObjectMeta: keeptest.Named("run")}
	return f.Set.ApplyStages(ctx, f, f.Site, []client.Object{keeptest.Retained(job)})
}

func waitForMissingSecret(ctx context.Context, f *keeptest.Fixture) error {
	return keeptest.OnlyError(keep.FinalizerUsing(ctx, f, f.Site, keeptest.SiteFinalizer, keeptest.SecretNamed("login"), keeptest.DoNothing))
}

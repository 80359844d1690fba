// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A wait is not retried like an error. So keep.Status polls, by setting RequeueAfter, whenever the
// end of the wait might trigger no reconcile.
const defaultPoll = 10 * time.Second

// These types stand in for a controller, and tell keep what it watches.
type (
	watchesNothing struct{}
	ownsAllKinds   struct{}               // sees the objects that have a controller reference
	tracksAllReads struct{ ownsAllKinds } // has TrackReads, and so sees all that it reads
)

func (watchesNothing) Watches(schema.GroupKind) bool { return false }

func (ownsAllKinds) Watches(schema.GroupKind) bool { return true }

func (tracksAllReads) ChildIsUntracked(context.Context, schema.GroupKind) {}

// waitingWork is the work of a reconcile that ends in a Waiting error.
type waitingWork func(context.Context, *fixture) error

// requeueAfterWait returns the RequeueAfter of keep.Status for work, which must wait with the given
// reason. workDelay is the RequeueAfter that the reconciler itself asks for.
func (f *fixture) requeueAfterWait(work waitingWork, reason string, workDelay time.Duration) time.Duration {
	f.t.Helper()
	result, err := keep.Status(f.ctx, f, f.site, func(ctx context.Context, _ *Site) (reconcile.Result, error) {
		err := work(ctx, f)
		wantReason(f.t, err, reason)
		return reconcile.Result{RequeueAfter: workDelay}, err
	})
	must(f.t, err)
	return result.RequeueAfter
}

// A wait for a deletion always polls, even if the reconciler asks for a longer delay.
func TestWaitForADeletionPolls(t *testing.T) {
	tests := map[string]waitingWork{
		"Apply": func(ctx context.Context, f *fixture) error {
			return f.set.Apply(ctx, f, f.site, configMap("home"))
		},
		"Delete": func(ctx context.Context, f *fixture) error {
			return f.set.Delete(ctx, f, f.site)
		},
		"Ready": func(_ context.Context, f *fixture) error {
			return keep.Ready(f.reload(configMap("home")))
		},
		"an earlier stage": func(ctx context.Context, f *fixture) error {
			return f.set.ApplyStages(ctx, f, f.site, []client.Object{configMap("home")}, nil)
		},
	}
	for name, work := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMap("home"))
			f.makeTerminating(configMap("home"))

			got := f.requeueAfterWait(work, "ChildDeleting", time.Hour)

			expect.Equal(t, "RequeueAfter", got, defaultPoll)
		})
	}

	t.Run("a terminating owner that is not the reconciled object", func(t *testing.T) {
		f := newFixture(t)
		owner := configMap("owner")
		owner.UID = "owner"
		owner.DeletionTimestamp = new(metav1.Now())
		work := func(ctx context.Context, f *fixture) error {
			return f.set.Apply(ctx, f, owner, configMap("home"))
		}

		got := f.requeueAfterWait(work, "Deleting", 0)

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
			"no watch":      {watcher: watchesNothing{}, want: defaultPoll},
			"Owns":          {watcher: ownsAllKinds{}, want: wait.wantWithOwns},
			"TrackReads":    {watcher: tracksAllReads{}, want: 0},
		}
		for controllerName, tc := range controllers {
			t.Run(waitName+", "+controllerName, func(t *testing.T) {
				f := newFixture(t)
				f.ctx = reads.WithWatcher(f.ctx, tc.watcher)

				withoutDelay := f.requeueAfterWait(wait.work, wait.reason, 0)
				withDelay := f.requeueAfterWait(wait.work, wait.reason, time.Hour)

				expect.Equal(t, "RequeueAfter", withoutDelay, tc.want)
				expect.Equal(t, "RequeueAfter if the reconciler sets one", withDelay, time.Hour)
			})
		}
	}
}

func waitForJob(ctx context.Context, f *fixture) error {
	job := &batchv1.Job{ObjectMeta: named("run")}
	return f.set.ApplyStages(ctx, f, f.site, []client.Object{job})
}

func waitForJobInJoinedError(ctx context.Context, f *fixture) error {
	return errors.Join(keep.Waiting("Busy", "wait"), fmt.Errorf("run: %w", waitForJob(ctx, f)))
}

func waitForRetainedJob(ctx context.Context, f *fixture) error {
	job := &batchv1.Job{ObjectMeta: named("run")}
	return f.set.ApplyStages(ctx, f, f.site, []client.Object{retained(job)})
}

func waitForMissingSecret(ctx context.Context, f *fixture) error {
	return onlyError(keep.FinalizerUsing(ctx, f, f.site, siteFinalizer, secretNamed("login"), doNothing))
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

// terminatingChildError returns the Waiting error for a child that is being deleted. Status always
// polls for it, because a cache selector or a second client can hide the event.
func terminatingChildError() error {
	child := keeptest.ConfigMap("home")
	child.DeletionTimestamp = new(metav1.Now())
	return keep.Ready(child)
}

// Status polls at a tenth of the time that the object has waited, but between ten seconds and a
// minute. A poll that has slowed down gets a low priority. That priority is a reserved value, which
// lets the controller restore the default afterwards, and it never overrides a priority that the
// operator has set.
func TestPollsSlowDown(t *testing.T) {
	lowPriority := new(unfinished.SlowPoll)
	deletionErr := terminatingChildError()
	notReadyErr := keep.Ready(&batchv1.Job{ObjectMeta: keeptest.Named("run")})
	tests := map[string]struct {
		workErr    error
		watcher    reads.Watcher // what the controller watches
		waited     time.Duration
		workResult reconcile.Result
		want       reconcile.Result
	}{
		"new wait": {
			workErr: notReadyErr, watcher: keeptest.WatchesNothing{}, waited: 0,
			want: reconcile.Result{RequeueAfter: 10 * time.Second},
		},
		"longest wait at full speed": {
			workErr: notReadyErr, watcher: keeptest.WatchesNothing{}, waited: 100 * time.Second,
			want: reconcile.Result{RequeueAfter: 10 * time.Second},
		},
		"five minutes": {
			workErr: notReadyErr, watcher: keeptest.WatchesNothing{}, waited: 5 * time.Minute,
			want: reconcile.Result{RequeueAfter: 30 * time.Second, Priority: lowPriority},
		},
		"a day": {
			workErr: notReadyErr, watcher: keeptest.WatchesNothing{}, waited: 24 * time.Hour,
			want: reconcile.Result{RequeueAfter: time.Minute, Priority: lowPriority},
		},
		"a watched child needs no poll": {
			workErr: notReadyErr, watcher: keeptest.TracksAllReads{}, waited: time.Hour,
			want: reconcile.Result{},
		},
		"the reconciler's delay replaces the poll": {
			workErr: notReadyErr, watcher: keeptest.WatchesNothing{}, waited: time.Hour,
			workResult: reconcile.Result{RequeueAfter: time.Hour},
			want:       reconcile.Result{RequeueAfter: time.Hour},
		},
		"new deletion of a watched child": {
			workErr: deletionErr, watcher: keeptest.TracksAllReads{}, waited: 0,
			want: reconcile.Result{RequeueAfter: 10 * time.Second},
		},
		"old deletion of a watched child": {
			workErr: deletionErr, watcher: keeptest.OwnsAllKinds{}, waited: time.Hour,
			want: reconcile.Result{RequeueAfter: time.Minute, Priority: lowPriority},
		},
		"a deletion keeps the reconciler's shorter delay": {
			workErr: deletionErr, watcher: keeptest.OwnsAllKinds{}, waited: time.Hour,
			workResult: reconcile.Result{RequeueAfter: time.Second},
			want:       reconcile.Result{RequeueAfter: time.Second},
		},
		"a deletion shortens the reconciler's longer delay": {
			workErr: deletionErr, watcher: keeptest.OwnsAllKinds{}, waited: time.Hour,
			workResult: reconcile.Result{RequeueAfter: time.Hour},
			want:       reconcile.Result{RequeueAfter: time.Minute, Priority: lowPriority},
		},
		"the reconciler's priority stays": {
			workErr: deletionErr, watcher: keeptest.OwnsAllKinds{}, waited: time.Hour,
			workResult: reconcile.Result{Priority: new(5)},
			want:       reconcile.Result{RequeueAfter: time.Minute, Priority: new(5)},
		},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			keeptest.Must(t, batchv1.AddToScheme(c.Scheme()))
			ctx := reads.WithWatcher(t.Context(), tc.watcher)
			work := keeptest.WorkReturning(tc.workResult, tc.workErr)
			_, err := keep.Status(ctx, c, site, work) // begins the wait
			keeptest.Must(t, err)
			time.Sleep(tc.waited)

			got, err := keep.Status(ctx, c, site, work)

			keeptest.Must(t, err)
			expect.Equal(t, "result", got, tc.want)
		})
	}
}

// Many objects that have waited for a long time must not delay the first reconcile of a new one.
func TestNewObjectGoesBeforePolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// One round of polls takes longer than a minute, so the queue is never empty.
		const waitingSites, reconcileTime = 100, time.Second
		newSiteReconciled := make(chan time.Time, 10)
		var operator keeptest.SiteOperator
		operator.Start(t, func(_ context.Context, site *keeptest.Site) (reconcile.Result, error) {
			if site.Name == "new" {
				newSiteReconciled <- time.Now()
				return reconcile.Result{}, nil
			}
			time.Sleep(reconcileTime)
			return reconcile.Result{}, terminatingChildError()
		})
		for i := range waitingSites {
			keeptest.Must(t, operator.Create(t.Context(), keeptest.SiteNamed(fmt.Sprint("old-", i))))
		}
		time.Sleep(15 * time.Minute) // all polls have slowed down by then

		createdAt := time.Now()
		keeptest.Must(t, operator.Create(t.Context(), keeptest.SiteNamed("new")))
		delay := (<-newSiteReconciled).Sub(createdAt)

		// One reconcile is running, and the queue may let one poll go first so that it does not
		// starve.
		if limit := 2 * reconcileTime; delay > limit {
			t.Errorf("the new object has waited for %s, want at most %s", delay, limit)
		}
	})
}

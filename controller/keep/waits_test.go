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
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

const defaultPoll = 10 * time.Second

type watchesNothing struct{}

func (watchesNothing) Watches(schema.GroupKind) bool { return false }

// tracksAll is a controller with TrackReads.
type tracksAll struct{ watchesAll }

func (tracksAll) ChildIsUntracked(context.Context, schema.GroupKind) {}

// pollAfter returns the RequeueAfter of keep.Status for a work that waits with a reason.
func (r *rig) pollAfter(own time.Duration, reason string, work func(context.Context) error) time.Duration {
	r.t.Helper()
	result, err := keep.Status(r.ctx, r, r.site, func(ctx context.Context, _ *Site) (reconcile.Result, error) {
		err := work(ctx)
		r.wantReason(err, reason)
		return reconcile.Result{RequeueAfter: own}, err
	})
	r.must(err)
	return result.RequeueAfter
}

func TestWaitForADeletionPolls(t *testing.T) {
	for name, work := range map[string]func(context.Context, *rig) error{
		"Apply":  func(ctx context.Context, r *rig) error { return r.set.Apply(ctx, r, r.site, page("home")) },
		"Delete": func(ctx context.Context, r *rig) error { return r.set.Delete(ctx, r, r.site) },
		"Ready":  func(_ context.Context, r *rig) error { return keep.Ready(r.load(page("home"))) },
		"an earlier stage": func(ctx context.Context, r *rig) error {
			return r.set.ApplyStages(ctx, r, r.site, []client.Object{page("home")}, nil)
		},
	} {
		withRig(t, name, func(r *rig) {
			r.must(r.apply(page("home")))
			r.edit(page("home"), otherFinalizer)
			r.remove(page("home"))

			got := r.pollAfter(time.Hour, "ChildDeleting", func(ctx context.Context) error { return work(ctx, r) })

			expect.Equal(r.t, "RequeueAfter", got, defaultPoll)
		})
	}

	withRig(t, "the owner is not the reconciled object", func(r *rig) {
		anchor := page("anchor")
		anchor.UID, anchor.DeletionTimestamp = "anchor", new(metav1.Now())

		got := r.pollAfter(0, "Deleting", func(ctx context.Context) error { return r.set.Apply(ctx, r, anchor, page("home")) })

		expect.Equal(r.t, "RequeueAfter", got, defaultPoll)
	})
}

func TestWaitForAChangePollsUnlessItIsWatched(t *testing.T) {
	job := func(ctx context.Context, r *rig, rule keep.Rule) error {
		return r.set.ApplyStages(ctx, r, r.site, []client.Object{keep.With(&batchv1.Job{ObjectMeta: named("run")}, rule)})
	}
	for name, wait := range map[string]struct {
		reason     string
		controlled bool // the awaited object has a controller reference
		work       func(context.Context, *rig) error
	}{
		"child":          {"ChildNotReady", true, func(ctx context.Context, r *rig) error { return job(ctx, r, "") }},
		"retained child": {"ChildNotReady", false, func(ctx context.Context, r *rig) error { return job(ctx, r, keep.Retain) }},
		"joined": {"Busy", true, func(ctx context.Context, r *rig) error {
			return errors.Join(keep.Waiting("Busy", "wait"), fmt.Errorf("run: %w", job(ctx, r, "")))
		}},
		"used object": {"SecretMissing", false, func(ctx context.Context, r *rig) error {
			login := &corev1.Secret{ObjectMeta: named("login")}
			return onlyError(keep.FinalizerUsing(ctx, r, r.site, "example.com/children", login, func() error { return nil }))
		}},
	} {
		for controller, test := range map[string]struct {
			watcher reads.Watcher
			polls   bool
		}{
			"a unit test": {}, "no watch": {watchesNothing{}, true}, "Owns": {watchesAll{}, !wait.controlled}, "TrackReads": {tracksAll{}, false},
		} {
			withRig(t, name+", "+controller, func(r *rig) {
				r.ctx = reads.WithWatcher(r.ctx, test.watcher)
				work := func(ctx context.Context) error { return wait.work(ctx, r) }
				var want time.Duration
				if test.polls {
					want = defaultPoll
				}

				expect.Equal(r.t, "RequeueAfter", r.pollAfter(0, wait.reason, work), want)
				expect.Equal(r.t, "the program's own RequeueAfter", r.pollAfter(time.Hour, wait.reason, work), time.Hour)
			})
		}
	}
}

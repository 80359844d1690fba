// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// A replica runs one manager for each shard that it owns, inside the program's outer manager. In
// each round, it lists all leases (a survey), and then starts or stops shards. newReplicaFixture
// provides a replica with two shards and the LeaderElectionID "op", without starting it.

// The leader election options apply to the leases of the shards, the replica and the leader.
func TestOptionsReachAllLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const renewDeadline = 20200 * time.Millisecond // shows that durations are rounded up
		leaseCluster := servertest.New()
		leaseConfig := leaseCluster.Config()
		f := newReplicaFixture(t, manager.Options{
			LeaderElectionConfig: leaseConfig,
			LeaderElectionLabels: map[string]string{"team": "db"},
			LeaseDuration:        new(time.Minute),
			RenewDeadline:        new(renewDeadline),
			RetryPeriod:          new(3 * time.Second),
		}, Options{})
		mainCluster := f.server
		f.server = leaseCluster // where wantLease and storedLease look
		identity, ownLease := f.leases.replica, f.leases.leaseName

		// Check the leases while the replica runs, and then stop it.
		ctx, stop := context.WithCancel(t.Context())
		time.AfterFunc(8*time.Second, func() {
			defer stop()
			const leaderSeconds = 60 + 41 + 1 // LeaseDuration, twice RenewDeadline, and a reserve
			f.wantLease(leaderLeaseName, leaseState{Holder: routing.AllReplicas, Seconds: leaderSeconds})
			f.wantLease("op-shard-0", leaseState{Holder: identity + "/1", Seconds: 60})
			f.wantLease("op-shard-1", leaseState{Holder: identity + "/2", Seconds: 60})
			f.wantLease(ownLease, leaseState{Holder: identity, Seconds: 21}) // RenewDeadline
			renewedAt := f.storedLease(ownLease).Spec.RenewTime.Time         // at 3 s and at 6 s
			expect.Equal(t, "time since the last renewal", time.Since(renewedAt), 2*time.Second)
		})
		f.must(f.Start(ctx))

		f.wantLease(ownLease, deletedLease)
		for _, name := range []string{leaderLeaseName, "op-shard-0", "op-shard-1"} {
			f.wantLease(name, releasedLease)
			expect.Equal(t, "label of "+name, f.storedLease(name).Labels["team"], "db")
		}
		for _, req := range leaseCluster.Requests() {
			if req.Verb == http.MethodPost {
				deadline, _ := req.HTTP.Context().Deadline()
				expect.Equal(t, "timeout of "+req.String(), deadline.Sub(req.At), renewDeadline/2)
			}
		}
		expect.Equal(t, "requests to the main cluster", mainCluster.Count(""), 0)
		expect.Equal(t, "Timeout in the caller's config", leaseConfig.Timeout, 0)

		// The stopped replica leaves neither managers nor metrics behind.
		for number := range f.status.parts.Range {
			t.Errorf("the manager of shard %v is kept after the stop", number)
		}
		seriesExisted := unowned.DeleteLabelValues(leaderLeaseName)
		expect.Equal(t, "the gauge of unowned shards is left", seriesExisted, false)
	})
}

func TestShardsShareWithTheOuterManagerAndServeNothing(t *testing.T) {
	tests := map[string]struct{ warmup, wantWarmup *bool }{
		"warm-up by default": {warmup: nil, wantWarmup: new(true)},
		"without warm-up":    {warmup: new(false), wantWarmup: new(false)},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				options := manager.Options{
					HealthProbeBindAddress:  "invalid", // setUp would fail if a shard tried to listen
					PprofBindAddress:        "invalid",
					LeaderElectionStandDown: true,
				}
				options.Controller.EnableWarmup = tc.warmup
				f := newReplicaFixture(t, options, Options{})

				const shardNumber, shardCount = 1, 2
				mgr, err := f.setUp(shardNumber, shardCount, "me")
				f.must(err)
				f.must(mgr.AddMetricsServerExtraHandler("/extra", nil))

				f.wantNewLogs(`no metrics server" "shard"=1`)
				expect.Equal(t, "shares the mapper", mgr.GetRESTMapper() == f.outer.GetRESTMapper(), true)
				expect.Equal(t, "shares the scheme", mgr.GetScheme() == f.outer.GetScheme(), true)
				expect.Equal(t, "EnableWarmup", mgr.GetControllerOptions().EnableWarmup, tc.wantWarmup)
				expect.Equal(t, "DebugPage", mgr.GetControllerOptions().DebugPage, nil)
				expect.Equal(t, "LeaderElectionStandDown", f.options.LeaderElectionStandDown, false)
			})
		})
	}
}

// round and renew return the pause until their next call. It is the rest of the RetryPeriod, or
// less if shards may be without an owner.
func TestPausesBetweenAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const retryPeriod = 2 * time.Second
		const shortPause = retryPeriod / 4
		ctx := t.Context()
		f := newReplicaFixture(t, manager.Options{}, Options{})
		f.running = map[int]*shard{0: {cancel: func() {}}, 1: {cancel: func() {}}} // nothing to start

		expect.Equal(t, "pause while the replica has no lease", f.round(ctx), shortPause)
		f.wantNewLogs("cannot filter") // the fake server does not filter by shard

		stepByVerb := map[string]func(context.Context) time.Duration{"PATCH": f.renew, "LIST": f.round, "GET": f.round}
		for verb, step := range stepByVerb {
			f.failRequests(verb)
			f.leader.seconds = 0 // forces a GET of the leader's lease
			expect.Equal(t, "pause after a failed "+verb, step(ctx), shortPause)
			f.wantNewLogs("will retry.*down")
		}

		const latency = 500 * time.Millisecond
		f.beforeRequests("PATCH", func() { time.Sleep(latency) })
		expect.Equal(t, "pause after a slow renewal", f.renew(ctx), retryPeriod-latency)
		expect.Equal(t, "pause after a slow round", f.round(ctx), retryPeriod-latency)

		f.putLease("other", leaseState{Holder: "other", Seconds: 1})
		expect.Equal(t, "pause until another lease expires", f.round(ctx), time.Second-latency)

		// Waiting for an unsharded leader is logged, but a failure due to the shutdown is not.
		f.putLease(leaderLeaseName, leaseState{Holder: "plain", Seconds: 15})
		f.round(ctx)
		f.wantNewLogs(`"lease"="ns/op" "leader"="plain"`)

		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		f.round(cancelled)
		f.wantNoNewLogs()
	})
}

// stop waits for all shards and returns their errors. It only logs a lost lease, a timeout during a
// move to another replica, and a failure to give up its leases.
func TestOnlyLostAndSlowlyMovedShardsMayFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newReplicaFixture(t, manager.Options{}, Options{})
		f.holdLeaderLease(noUnshardedLeader)
		f.running = map[int]*shard{
			0: {err: nil},
			1: {err: leaderelection.ErrLost},                // logged
			2: {err: context.DeadlineExceeded, moved: true}, // logged
			3: {err: context.DeadlineExceeded},              // returned
			4: {err: errors.New("broken"), moved: true},     // returned
		}
		for number, s := range f.running {
			s.done = make(chan struct{})
			time.AfterFunc(time.Duration(number)*time.Minute, func() { close(s.done) })
		}
		f.failRequests("DELETE")

		err := f.stop()

		messages := slices.Sorted(strings.SplitSeq(fmt.Sprint(err), "\n"))
		expect.Equal(t, "errors of stop", messages, []string{"broken", "context deadline exceeded"})
		f.wantNewLogs(`Lost a shard" "shard"=1`, "Could not delete", `Gave up.*"shard"=2`)
		f.wantLease(leaderLeaseName, releasedLease)

		f.failRequests("GET")
		f.must(f.stop())
		f.wantNewLogs("Could not release")
	})
}

func TestReplicaReportsWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newReplicaFixture(t, manager.Options{}, Options{})
		reportAfter := func(wait time.Duration, found *survey) {
			time.Sleep(wait)
			f.report(found)
		}

		// A replica with another shard count is logged once a minute.
		conflict := &survey{own: "uid", holders: []string{"", ""}, conflict: "other"}
		reportAfter(0, conflict)
		f.wantNewLogs(`different shard count.*"shards"=2 "replica"="other"`)
		reportAfter(59*time.Second, conflict)
		f.wantNoNewLogs()
		reportAfter(time.Second, conflict)
		f.wantNewLogs("different shard count")

		// A shard is logged once it has had no owner for more than the LeaseDuration of 15 s.
		oneUnowned := &survey{own: "uid", holders: []string{"a", ""}}
		reportAfter(time.Hour, oneUnowned)
		reportAfter(15*time.Second, oneUnowned)
		f.wantNoNewLogs()
		reportAfter(time.Second, oneUnowned)
		f.wantNewLogs(`no owner.*"shards"=\[1\]`)

		allOwned := &survey{own: "uid", holders: []string{"a", "a"}}
		reportAfter(0, allOwned)
		reportAfter(time.Hour, allOwned)
		f.wantNoNewLogs()
	})
}

// The debug page shows the owners from the last survey, unless a shard has been acquired since.
func TestPageTrustsTheNewerOfSurveyAndLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newReplicaFixture(t, manager.Options{}, Options{})
		noOwners := []debugpage.Shard{{Number: 0}, {Number: 1}}
		expect.Equal(t, "shards before a survey", f.describe(), noOwners)

		// Both shards run here, and shard 1 is acquired during a survey that still sees b.
		for number := range 2 {
			f.status.parts.Store(number, &part{Manager: f.outer})
		}
		f.status.acquired.Store("op-shard-1", time.Now())
		f.latest.Store(&survey{began: time.Now(), holders: []string{"a", "b"}})
		expect.Equal(t, "shards after the acquisition", f.describe(), []debugpage.Shard{
			{Number: 0, Owner: "a"},
			{Number: 1, Owner: f.leases.replica, Self: true},
		})

		time.Sleep(time.Second)
		f.round(t.Context())
		expect.Equal(t, "shards after a newer survey found no leases", f.describe(), noOwners)
	})
}

// stalledManager always reports a stall.
type stalledManager struct{ manager.Manager }

func (stalledManager) Stalled(limit time.Duration) error { return fmt.Errorf("stalled for %s", limit) }

func TestStallsOfAllShardsAreReported(t *testing.T) {
	r := &replica{}
	for number := range 2 {
		r.status.parts.Store(number, &part{Manager: stalledManager{}})
	}

	err := r.Stalled(time.Second)

	expect.Equal(t, "error", fmt.Sprint(err), "stalled for 1s\nstalled for 1s")
}

// The outer manager learns the field indexes by calling Setup. Only a success is remembered.
func TestSetupIsCalledForIndexesUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var setupErr error
		setup := func(manager.Manager) error { return setupErr }
		f := newReplicaFixture(t, manager.Options{}, Options{Setup: setup})
		steps := []struct {
			name              string
			setupErr, wantErr error
		}{
			{name: "Setup fails", setupErr: io.EOF, wantErr: io.EOF},
			{name: "Setup is retried", setupErr: nil, wantErr: nil},
			{name: "Setup is not called again", setupErr: io.EOF, wantErr: nil},
		}
		for _, step := range steps {
			setupErr = step.setupErr
			_, err := f.indexes(t.Context())
			expect.Equal(t, step.name, errors.Unwrap(err), step.wantErr)
		}

		f.settingUp <- struct{}{} // as if a shard's Setup were running
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := f.indexes(ctx)
		expect.Equal(t, "waiting for another Setup", errors.Unwrap(err), context.DeadlineExceeded)
	})
}

func TestErrorOfAShardsCacheEndsTheReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failingNewCache := func(*rest.Config, cache.Options) (cache.Cache, error) { return nil, io.EOF }
		f := newReplicaFixture(t, manager.Options{NewCache: failingNewCache}, Options{MaxPerReplica: 1})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		err := f.Start(ctx)

		expect.Equal(t, "error of Start", fmt.Sprint(err), "shard 0: EOF")
	})
}

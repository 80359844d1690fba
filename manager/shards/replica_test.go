// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// replicaRig is a leaseRig that can set up shards, and keeps its log.
type replicaRig struct {
	leaseRig
	outer manager.Manager
	mu    sync.Mutex
	lines []string
}

// newReplicaRig must be called in a bubble of synctest.
func newReplicaRig(t *testing.T, o manager.Options, sharding Options) *replicaRig {
	r := &replicaRig{leaseRig: leaseRig{T: t, server: servertest.New()}}
	logger := funcr.New(func(_, line string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lines = append(r.lines, line)
	}, funcr.Options{})
	o.LeaderElectionID, o.LeaderElectionNamespace, sharding.Count = "op", "ns", 2
	if sharding.Setup == nil {
		sharding.Setup = func(manager.Manager) error { return nil }
	}
	var err error
	r.replica, err = newReplica(r.server.Config(), o, sharding)
	r.must(err)
	r.outer, err = manager.New(r.server.Config(), manager.Options{Logger: logger, Metrics: metricsserver.Options{BindAddress: "0"}})
	r.must(err)
	r.shareWith(r.outer)
	t.Cleanup(func() { unowned.DeleteLabelValues("op") })
	return r
}

// logged checks that the lines since the last call match the patterns, one each.
func (r *replicaRig) logged(patterns ...string) {
	r.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.Sort(r.lines)
	if !slices.EqualFunc(r.lines, patterns, func(line, pattern string) bool { return regexp.MustCompile(pattern).MatchString(line) }) {
		r.Errorf("logged:\n%s\nwant %q", strings.Join(r.lines, "\n"), patterns)
	}
	r.lines = nil
}

func TestOptionsReachAllLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := servertest.New()
		config := other.Config()
		r := newReplicaRig(t, manager.Options{
			LeaderElectionConfig: config, LeaderElectionLabels: map[string]string{"team": "db"},
			LeaseDuration: new(time.Minute), RenewDeadline: new(20200 * time.Millisecond), RetryPeriod: new(3 * time.Second),
		}, Options{})
		own := r.server
		r.server = other
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(8*time.Second, func() {
			defer cancel()
			r.want("op", leaseState{Holder: routing.AllReplicas, Seconds: 102}) // LeaseDuration and twice RenewDeadline, rounded up, and a second
			r.want("op-shard-0", leaseState{Holder: r.leases.replica + "/1", Seconds: 60})
			r.want("op-shard-1", leaseState{Holder: r.leases.replica + "/2", Seconds: 60})
			r.want(r.leases.leaseName, leaseState{Holder: r.leases.replica, Seconds: 21}) // RenewDeadline, rounded up
			expect.Equal(t, "the age of the replica's lease", time.Since(r.load(r.leases.leaseName).Spec.RenewTime.Time), 2*time.Second)
		})

		r.must(r.Start(ctx))
		r.want(r.leases.leaseName, gone)
		for _, name := range []string{"op", "op-shard-0", "op-shard-1"} {
			r.want(name, released)
			expect.Equal(t, "the label of "+name, r.load(name).Labels["team"], "db")
		}
		for _, req := range other.Requests() {
			deadline, _ := req.HTTP.Context().Deadline()
			if req.Verb == http.MethodPost {
				expect.Equal(t, "the timeout of "+req.String(), deadline.Sub(req.At), 10100*time.Millisecond) // half of RenewDeadline
			}
		}
		expect.Equal(t, "requests to the operator's cluster", own.Count(""), 0)
		expect.Equal(t, "the timeout in the program's config", config.Timeout, 0)
		for number := range r.status.parts.Range {
			t.Errorf("the manager of shard %v is kept after the stop", number)
		}

		left := unowned.DeleteLabelValues("op")
		expect.Equal(t, "the metric is left", left, false)
	})
}

func TestShardsShareWithTheOuterManagerAndServeNothing(t *testing.T) {
	for name, warmup := range map[string]*bool{
		"default":         nil,
		"without warm-up": new(false),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := manager.Options{HealthProbeBindAddress: "invalid", PprofBindAddress: "invalid", LeaderElectionStandDown: true}
				o.Controller.EnableWarmup = warmup
				r := newReplicaRig(t, o, Options{})
				p, err := r.setUp(1, 2, "me")
				r.must(err)

				r.must(p.AddMetricsServerExtraHandler("/extra", nil))

				r.logged(`no metrics server" "shard"=1`)
				expect.Equal(t, "the same mapper", p.GetRESTMapper() == r.outer.GetRESTMapper(), true)
				expect.Equal(t, "the same scheme", p.GetScheme() == r.outer.GetScheme(), true)
				expect.Equal(t, "EnableWarmup", p.GetControllerOptions().EnableWarmup, new(warmup == nil))
				expect.Equal(t, "DebugPage", p.GetControllerOptions().DebugPage, nil)
				expect.Equal(t, "LeaderElectionStandDown", r.options.LeaderElectionStandDown, false)
			})
		})
	}
}

func TestPausesBetweenAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, manager.Options{}, Options{})
		r.running = map[int]*shard{0: {cancel: func() {}}, 1: {cancel: func() {}}}
		const short = 500 * time.Millisecond // a quarter of RetryPeriod

		expect.Equal(t, "without a lease", r.round(t.Context()), short)
		r.logged("cannot filter")
		for verb, step := range map[string]func(context.Context) time.Duration{"PATCH": r.renew, "LIST": r.round, "GET": r.round} {
			r.fail(verb)
			r.leader.seconds = 0
			expect.Equal(t, "after a failed "+verb, step(t.Context()), short)
			r.logged("will retry.*down")
		}

		r.before("PATCH", func() { time.Sleep(short) })
		expect.Equal(t, "after a slow renewal", r.renew(t.Context()), 3*short)
		expect.Equal(t, "after a slow round", r.round(t.Context()), 3*short)

		r.put("other", "other", 1)
		expect.Equal(t, "before a lease expires", r.round(t.Context()), short)

		r.put("op", "plain", 15)
		r.round(t.Context())
		r.logged(`"lease"="ns/op" "leader"="plain"`)

		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		r.round(cancelled)
		r.logged()
	})
}

func TestOnlyLostAndSlowlyMovedShardsMayFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, manager.Options{}, Options{})
		r.hold("")
		for i, s := range []*shard{
			{}, {err: leaderelection.ErrLost}, {err: context.DeadlineExceeded, moved: true},
			{err: context.DeadlineExceeded}, {err: errors.New("broken"), moved: true},
		} {
			s.done, r.running[i] = make(chan struct{}), s
			time.AfterFunc(time.Duration(i)*time.Minute, func() { close(s.done) })
		}
		r.fail("DELETE")

		got := slices.Sorted(strings.SplitSeq(fmt.Sprint(r.stop()), "\n"))
		expect.Equal(t, "errors", got, []string{"broken", "context deadline exceeded"})
		r.logged(`Lost a shard" "shard"=1`, "Could not delete", `Gave up.*"shard"=2`)
		r.want("op", released)

		r.fail("GET")
		r.must(r.stop())
		r.logged("Could not release")
	})
}

func TestReplicaReportsWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, manager.Options{}, Options{})
		conflict := &survey{own: "uid", holders: []string{"", ""}, conflict: "other"}
		free, owned := &survey{own: "uid", holders: []string{"a", ""}}, &survey{own: "uid", holders: []string{"a", "a"}}
		after := func(wait time.Duration, found *survey, patterns ...string) {
			t.Helper()
			time.Sleep(wait)
			r.report(found)
			r.logged(patterns...)
		}
		after(0, conflict, `different shard count.*"shards"=2 "replica"="other"`)
		after(59*time.Second, conflict)
		after(time.Second, conflict, "different shard count")
		after(time.Hour, free)
		after(15*time.Second, free)
		after(time.Second, free, `no owner.*"shards"=\[1\]`)
		after(0, owned)
		after(time.Hour, owned)
	})
}

func TestPageTrustsTheNewerOfSurveyAndLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, manager.Options{}, Options{})

		expect.Equal(t, "before a survey", r.describe(), []debugpage.Shard{{}, {Number: 1}})

		for i := range 2 {
			r.status.parts.Store(i, &part{Manager: r.outer})
		}
		r.status.acquired.Store("op-shard-1", time.Now())
		r.latest.Store(&survey{began: time.Now(), holders: []string{"a", "b"}})
		expect.Equal(t, "just acquired", r.describe(), []debugpage.Shard{{Owner: "a"}, {Number: 1, Owner: r.leases.replica, Self: true}})

		time.Sleep(time.Second)
		r.round(t.Context())
		expect.Equal(t, "lost since", r.describe(), []debugpage.Shard{{}, {Number: 1}})
	})
}

type stalledManager struct{ manager.Manager }

func (stalledManager) Stalled(limit time.Duration) error { return errors.New(limit.String()) }

func TestStallsOfAllShardsAreReported(t *testing.T) {
	r := &replica{}
	for i := range 2 {
		r.status.parts.Store(i, &part{Manager: stalledManager{}})
	}

	expect.Equal(t, "the error", fmt.Sprint(r.Stalled(time.Second)), "1s\n1s")
}

func TestSetupIsCalledForIndexesUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		r := newReplicaRig(t, manager.Options{}, Options{Setup: func(manager.Manager) error { return failure }})

		for _, c := range []struct{ setup, want error }{
			{setup: io.EOF, want: io.EOF},
			{want: nil},
			{setup: io.EOF, want: nil},
		} {
			failure = c.setup
			_, err := r.indexes(t.Context())
			expect.Equal(t, "the error", errors.Unwrap(err), c.want)
		}

		r.settingUp <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := r.indexes(ctx)
		expect.Equal(t, "beside another Setup", errors.Unwrap(err), context.DeadlineExceeded)
	})
}

func TestErrorOfAShardsCacheEndsTheReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := func(*rest.Config, cache.Options) (cache.Cache, error) { return nil, io.EOF }
		r := newReplicaRig(t, manager.Options{NewCache: broken}, Options{MaxPerReplica: 1})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		expect.Equal(t, "the error", fmt.Sprint(r.Start(ctx)), "shard 0: EOF")
	})
}

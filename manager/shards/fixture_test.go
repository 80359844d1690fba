// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr/funcr"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// This file has the fixtures of the tests inside the package. Their replica has two shards, and
// keeps its Leases in the namespace "ns" of a fake API server.

const (
	leaderLeaseName   = "op" // the LeaderElectionID
	noUnshardedLeader = ""   // see holdLeaderLease
)

// leaseState summarizes a Lease on the server.
type leaseState struct {
	Deleted bool
	Holder  string
	Seconds int32 // leaseDurationSeconds
}

var (
	deletedLease  = leaseState{Deleted: true}
	releasedLease = leaseState{Seconds: 1}
	// heldByAllReplicas is the leader's lease while shards run with the default timing.
	heldByAllReplicas = leaseState{Holder: routing.AllReplicas, Seconds: 36}
)

// leaseFixture has a replica that is not started, so that a test can call its steps one by one.
type leaseFixture struct {
	*testing.T
	*replica
	server *servertest.Server
}

// runWithLeases runs a subtest on a fake clock. The replica's rest.Config allows one request per
// second, which the client for leases must ignore.
func runWithLeases(t *testing.T, name string, test func(f leaseFixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server := servertest.New()
			config := server.Config()
			config.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(1, 1)
			config.QPS, config.Burst = 1, 1
			options := manager.Options{LeaderElectionID: leaderLeaseName, LeaderElectionNamespace: "ns"}
			r, err := newReplica(config, options, Options{Count: 2})
			if err != nil {
				t.Fatal(err)
			}

			test(leaseFixture{T: t, replica: r, server: server})
		})
	})
}

func (f leaseFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// storedLease returns a Lease from the server, or one with only a name if there is none.
func (f leaseFixture) storedLease(name string) *coordinationv1.Lease {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
	f.server.Load(lease)
	return lease
}

// putLease creates or renews a Lease, as another process would.
func (f leaseFixture) putLease(name string, state leaseState) {
	lease := f.storedLease(name)
	if name != leaderLeaseName {
		lease.Labels = f.leases.labels()
	}
	lease.Spec = coordinationv1.LeaseSpec{
		HolderIdentity:       &state.Holder,
		LeaseDurationSeconds: &state.Seconds,
		RenewTime:            new(metav1.NowMicro()),
	}
	f.server.Put(lease)
}

// wantLease checks the state of a Lease on the server.
func (f leaseFixture) wantLease(name string, want leaseState) {
	f.Helper()
	got := deletedLease
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
	if f.server.Load(lease) {
		got = leaseState{Holder: *lease.Spec.HolderIdentity, Seconds: *lease.Spec.LeaseDurationSeconds}
	}
	expect.Equal(f, "lease "+name, got, want)
}

// beforeRequests calls hook before the server handles each request whose description, such as
// "DELETE leases ns name", starts with prefix. It replaces any earlier hook or failure.
func (f leaseFixture) beforeRequests(prefix string, hook func()) {
	f.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasPrefix(req.String(), prefix) {
			hook()
		}
		return serve()
	})
}

// failRequests answers requests with 503 "down". It replaces any earlier hook or failure.
func (f leaseFixture) failRequests(verb string) {
	f.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasPrefix(req.String(), verb) {
			return nil, apierrors.NewServiceUnavailable("down")
		}
		return serve()
	})
}

// wantServerError checks that err comes from failRequests.
func (f leaseFixture) wantServerError(err error) {
	f.Helper()
	if !apierrors.IsServiceUnavailable(err) {
		f.Errorf("got error %v, want ServiceUnavailable", err)
	}
}

// surveyLeases lets the replica list the leases and remember the result.
func (f leaseFixture) surveyLeases() *survey {
	f.Helper()
	found, err := f.leases.survey(f.Context())
	f.must(err)
	f.latest.Store(found)
	return found
}

// holdLeaderLease lets the replica try to acquire or renew the leader's lease. wantLeader is the
// manager without shards that should be found to hold it instead, or noUnshardedLeader.
func (f leaseFixture) holdLeaderLease(wantLeader string) {
	f.Helper()
	leader, err := f.leader.hold(f.Context())
	expect.ErrorIs(f, "holding the leader's lease", err, nil)
	expect.Equal(f, "unsharded leader", leader, wantLeader)
}

// acquirableShardLock takes all steps after which the replica may acquire a shard, and returns the
// lock of shard 0.
func (f leaseFixture) acquirableShardLock() leaderelection.Lock {
	f.must(f.leases.renew(f.Context()))
	f.surveyLeases()
	f.holdLeaderLease(noUnshardedLeader)
	lock, err := f.lockOf(0, "me")
	f.must(err)
	return lock
}

// replicaFixture is a leaseFixture that can also set up shards, and records the log.
type replicaFixture struct {
	leaseFixture
	outer    manager.Manager // stands for the manager that NewManager returns
	mu       sync.Mutex
	logLines []string
}

// newReplicaFixture must be called inside synctest.Test.
func newReplicaFixture(t *testing.T, options manager.Options, sharding Options) *replicaFixture {
	f := &replicaFixture{leaseFixture: leaseFixture{T: t, server: servertest.New()}}
	logger := funcr.New(func(_, line string) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.logLines = append(f.logLines, line)
	}, funcr.Options{})

	options.LeaderElectionID = leaderLeaseName
	options.LeaderElectionNamespace = "ns"
	sharding.Count = 2
	if sharding.Setup == nil {
		sharding.Setup = func(manager.Manager) error { return nil }
	}
	var err error
	f.replica, err = newReplica(f.server.Config(), options, sharding)
	f.must(err)

	noMetricsServer := metricsserver.Options{BindAddress: "0"}
	f.outer, err = manager.New(f.server.Config(), manager.Options{Logger: logger, Metrics: noMetricsServer})
	f.must(err)
	f.shareWith(f.outer)
	t.Cleanup(func() { unowned.DeleteLabelValues(leaderLeaseName) }) // the gauge is global
	return f
}

// wantNewLogs checks that the lines logged since the last check, once sorted, match one regular
// expression each.
func (f *replicaFixture) wantNewLogs(patterns ...string) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()

	slices.Sort(f.logLines)
	matches := func(line, pattern string) bool { return regexp.MustCompile(pattern).MatchString(line) }
	if !slices.EqualFunc(f.logLines, patterns, matches) {
		f.Errorf("logged:\n%s\nwant %q", strings.Join(f.logLines, "\n"), patterns)
	}
	f.logLines = nil
}

func (f *replicaFixture) wantNoNewLogs() {
	f.Helper()
	f.wantNewLogs()
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	upstreamlog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/wherry-dev/wherry/client/log"
	ours "github.com/wherry-dev/wherry/manager"
	ourmetrics "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/manager/shards"
	"github.com/wherry-dev/wherry/test/envtest"
)

// An operator can move from controller-runtime's leader election to shards, and back, in a rolling
// update. Each new replica waits until the previous one has stopped.
func TestRollingAdoptionOfShards(t *testing.T) {
	config := startAPIServer(t)
	work := &exclusive{t: t} // fails the test if two replicas run their work at the same time

	oldLeader := upstreamReplica(t, config, work.as("the old leader"))
	<-oldLeader.elected

	sharded := shardedReplica(t, config, work.as("a shard"))
	expectStandby(t, sharded, 2*time.Second)
	stopReplica(t, oldLeader)
	expectElected(t, sharded)

	// The shards write a lease duration of 8 s. Waiting longer proves that they renew the lease.
	newLeader := upstreamReplica(t, config, work.as("the new leader"))
	expectStandby(t, newLeader, 10*time.Second)
	stopReplica(t, sharded)
	expectElected(t, newLeader)

	stopReplica(t, newLeader)
}

// shardedReplica starts a manager with one shard. It counts as elected once it runs that shard.
func shardedReplica(t *testing.T, config *rest.Config, work ours.RunnableFunc) *replica {
	t.Helper()
	elected, markElected := context.WithCancel(t.Context())
	setUpShard := func(shard ours.Manager) error {
		return shard.Add(ours.RunnableFunc(func(ctx context.Context) error {
			markElected()
			return work(ctx)
		}))
	}
	options := ours.Options{
		Metrics:                 ourmetrics.Options{BindAddress: "0"},
		LeaderElectionID:        lease.Name,
		LeaderElectionNamespace: lease.Namespace,
		LeaseDuration:           new(3 * time.Second),
		RenewDeadline:           new(2 * time.Second),
		RetryPeriod:             new(retryPeriod),
	}

	mgr, err := shards.NewManager(config, options, shards.Options{Count: 1, Setup: setUpShard})
	if err != nil {
		t.Fatal(err)
	}
	return run(t, elected.Done(), mgr.Start)
}

// expectStandby checks that a replica is not elected for the given time.
func expectStandby(t *testing.T, r *replica, duration time.Duration) {
	t.Helper()
	select {
	case <-r.elected:
		t.Fatal("the replica was elected while the previous one was still running")
	case <-time.After(duration):
	}
}

func expectElected(t *testing.T, r *replica) {
	t.Helper()
	select {
	case <-r.elected:
	case <-time.After(time.Minute):
		t.Fatal("the replica was not elected within a minute")
	}
}

func stopReplica(t *testing.T, r *replica) {
	t.Helper()
	if err := r.stop(); err != nil {
		t.Errorf("stopping the replica: %v", err)
	}
}

// startAPIServer starts a server for the test, and silences the logs of both libraries.
func startAPIServer(t *testing.T) *rest.Config {
	t.Helper()
	log.SetLogger(logr.Discard())
	upstreamlog.SetLogger(logr.Discard())
	env := &envtest.Environment{ControlPlaneStartTimeout: 2 * time.Minute} // on a busy machine
	config, err := env.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := env.Stop(); err != nil {
			t.Error(err)
		}
	})
	return config
}

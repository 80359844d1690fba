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

// shardedReplica has one shard, and counts as elected when it first runs that.
func shardedReplica(t *testing.T, config *rest.Config, work ours.RunnableFunc) *replica {
	t.Helper()
	elected, elect := context.WithCancel(t.Context())
	m, err := shards.NewManager(config, ours.Options{
		Metrics: ourmetrics.Options{BindAddress: "0"}, LeaderElectionID: lease.Name, LeaderElectionNamespace: lease.Namespace,
		LeaseDuration: new(3 * time.Second), RenewDeadline: new(2 * time.Second), RetryPeriod: new(retryPeriod),
	}, shards.Options{Count: 1, Setup: func(m ours.Manager) error {
		return m.Add(ours.RunnableFunc(func(ctx context.Context) error {
			elect()
			return work(ctx)
		}))
	}})
	if err != nil {
		t.Fatal(err)
	}
	return run(t, elected.Done(), m.Start)
}

// TestRollingAdoptionOfShards checks that shards and client-go's leader election wait for each other.
func TestRollingAdoptionOfShards(t *testing.T) {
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
	only := &exclusive{t: t}
	current := upstreamReplica(t, config, only.as("the old leader"))
	<-current.elected
	replaceBy := func(next *replica, overlap time.Duration) {
		t.Helper()
		select {
		case <-next.elected:
			t.Fatal("two replicas work")
		case <-time.After(overlap):
		}
		if err := current.stop(); err != nil {
			t.Error(err)
		}
		select {
		case <-next.elected:
			current = next
		case <-time.After(time.Minute):
			t.Fatal("the next replica does not work")
		}
	}
	replaceBy(shardedReplica(t, config, only.as("a shard")), 2*time.Second)
	replaceBy(upstreamReplica(t, config, only.as("the new leader")), 10*time.Second) // the shards write a duration of 8 s
	if err := current.stop(); err != nil {
		t.Error(err)
	}
}

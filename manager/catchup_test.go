// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// A cache that was filled before the election may lack the last writes of the previous leader. So a
// new leader waits for its caches to catch up before it starts its runnables.

// laggingCache is synced from the start, but needs the time lag to catch up.
type laggingCache struct {
	cache.Cache
	extendedCache
	lag time.Duration
}

// extendedCache lets laggingCache embed a second interface that is named Cache.
type extendedCache = extension.Cache

func (laggingCache) Start(context.Context) error           { return nil }
func (laggingCache) WaitForCacheSync(context.Context) bool { return true }

func (c laggingCache) CatchUp(ctx context.Context) {
	select {
	case <-time.After(c.lag):
	case <-ctx.Done():
	}
}

// fakeCluster is a runnable that provides a cache, as a cluster.Cluster does.
type fakeCluster struct{ cache cache.Cache }

func (fakeCluster) Start(context.Context) error { return nil }
func (c fakeCluster) GetCache() cache.Cache     { return c.cache }

// The manager finds the slowest cache however it was added, and is elected only once that is done.
func TestNewLeaderWaitsForAllCaches(t *testing.T) {
	quickCache := laggingCache{lag: time.Second}
	slowCache := laggingCache{lag: time.Minute} // outlasts the lease, which must be renewed meanwhile
	slowRunnables := map[string]Runnable{
		"cache":         slowCache,
		"cluster":       fakeCluster{cache: slowCache},
		"wrapped cache": struct{ cache.Cache }{slowCache},
	}
	for name, slowRunnable := range slowRunnables {
		runOnFakeClock(t, name, func(t *testing.T) {
			mgr := lifecycleWithElection(t, (&fake.Board{}).Lock("a"), time.Minute)
			mustAdd(t, mgr, quickCache, slowRunnable)
			began := time.Now()

			run := startLifecycle(t, mgr)
			<-mgr.elected

			expect.Equal(t, "time until elected", time.Since(began), slowCache.lag)
			run.cancel()
			must(t, <-run.ended)
		})
	}
}

func TestLeaseLostWhileCatchingUpStartsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := (&fake.Board{}).Lock("a")
		events := &eventLog{}
		mgr := lifecycleWithElection(t, lock, time.Minute)
		mustAdd(t, mgr, laggingCache{lag: time.Hour}, recordingRunnable("leader", events))
		time.AfterFunc(time.Second, func() { lock.Fail(errors.New("partition")) })
		began := time.Now()

		err := mgr.run(t.Context())

		expect.ErrorIs(t, "run", err, leaderelection.ErrLost)
		expect.Equal(t, "starts and stops of the runnable", events.String(), "")
		if took := time.Since(began); took > lease.LeaseDuration {
			t.Errorf("run returned after %s, want at most %s", took, lease.LeaseDuration)
		}
	})
}

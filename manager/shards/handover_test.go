// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/manager/shards"
)

// These tests move shards between replicas, on a fake clock. newWorld(t, n) is a fake cluster with
// one ConfigMap in each of n namespaces. It fails the test if a replica writes a ConfigMap without
// holding the lease for it. start(name, shardCount) runs a replica, and end stops replicas.

// keepBusy changes all ConfigMaps each second, so that every replica that is working writes.
func (w *world) keepBusy(duration time.Duration) {
	for range duration / time.Second {
		for _, namespace := range w.namespaces {
			w.touch(namespace, time.Now().String())
		}
		time.Sleep(time.Second)
	}
}

// While a rollout turns shards on or off, sharded and unsharded replicas never work at once.
func TestAdoptShardsAndGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, logs := newWorld(t, 4), &lineRecorder{}
		old := cluster.start("old", unsharded)
		cluster.keepBusy(2 * time.Second)

		a := cluster.start("a", 4, withLog(logs))
		b := cluster.start("b", 4)
		cluster.keepBusy(20 * time.Second)
		cluster.has("while the unsharded leader runs", shardsPerReplica{"old": 1})
		logs.wantLineWith(t, "Waiting for the unsharded leader to stop")

		cluster.end(old)
		cluster.keepBusy(3 * time.Second)
		cluster.has("after the unsharded leader has stopped", shardsPerReplica{"a": 2, "b": 2})

		rollback := cluster.start("rollback", unsharded, withLog(logs))
		cluster.end(a)
		cluster.keepBusy(45 * time.Second) // longer than any lease lasts
		cluster.has("while one sharded replica is left", shardsPerReplica{"b": 4})
		logs.wantLineWith(t, "another LeaderElectionID")

		cluster.end(b)
		cluster.keepBusy(3 * time.Second)
		cluster.has("after the last sharded replica has stopped", shardsPerReplica{"rollback": 1})
		cluster.end(rollback)
	})
}

// A replica that cannot renew the lease of ordinary leader election must give up its shards before
// an unsharded replica can win that lease.
func TestShardsEndBeforeTheLeaseOfTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newWorld(t, 4)
		sharded := cluster.start("a", 4)
		cluster.keepBusy(3 * time.Second)
		rollback := cluster.start("rollback", unsharded)

		sharded.link.set(leaderCut) // only its requests for that lease fail
		cluster.keepBusy(45 * time.Second)

		cluster.has("after the lease has expired", shardsPerReplica{"rollback": 1})
		cluster.end(sharded, rollback)
	})
}

// Shards stay put, and fail over, on a server that is just fast enough for leader election.
func TestSlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newWorld(t, 4)
		cluster.server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if r.Resource == "leases" {
				time.Sleep(4500 * time.Millisecond) // such requests time out after 5 s
			}
			return cluster.check(r, serve)
		})

		a, b := cluster.start("a", 4), cluster.start("b", 4)
		time.Sleep(time.Minute)
		for range 5 {
			cluster.keepBusy(7 * time.Second)
			cluster.has("while both replicas run", shardsPerReplica{"a": 2, "b": 2})
		}

		b.link.set(cut)
		time.Sleep(time.Minute)
		cluster.has("after b has lost its connection", shardsPerReplica{"a": 4})
		cluster.end(a, b)
	})
}

// withPodLister adds a runnable that records the names of the cached Pods once it is elected. It
// takes 5 s to stop, during which the next owner fills its cache.
func withPodLister(t *testing.T, seen *lineRecorder) replicaOption {
	return withSetup(func(m manager.Manager) error {
		if _, err := m.GetCache().GetInformer(t.Context(), &corev1.Pod{}); err != nil {
			return err
		}
		return m.Add(manager.RunnableFunc(func(ctx context.Context) error {
			var pods corev1.PodList
			err := m.GetClient().List(ctx, &pods)
			for _, pod := range pods.Items {
				seen.add(pod.Name)
			}
			<-ctx.Done()
			time.Sleep(5 * time.Second)
			return err
		}))
	})
}

// A new owner must see the last writes of the former one, however late its watch delivers them.
func TestNewOwnerCatchesUp(t *testing.T) {
	for _, shardCount := range []int{unsharded, 1} {
		for _, watchDelay := range []time.Duration{5 * time.Second, time.Minute} {
			runOnFakeClock(t, fmt.Sprintf("shards=%d,delay=%s", shardCount, watchDelay), func(t *testing.T) {
				var seenByFormer, seenByNext lineRecorder
				cluster := newWorld(t, 0)
				cluster.server.Put(newPod("ns", "deleted"))
				former := cluster.start("a", shardCount, withPodLister(t, &seenByFormer))
				time.Sleep(3 * time.Second)
				next := cluster.start("b", shardCount, withPodLister(t, &seenByNext))

				// The Pods change a second before the handover, and the events are held back.
				former.stop()
				time.Sleep(4 * time.Second)
				cluster.server.Hold("pods")
				cluster.server.Put(newPod("ns", "created"))
				cluster.server.Remove("pods", "ns", "deleted")
				time.Sleep(watchDelay)
				cluster.server.Release("pods")
				time.Sleep(time.Second)

				seenByFormer.wantExactly(t, "Pods seen by the former owner", "deleted")
				seenByNext.wantExactly(t, "Pods seen by the next owner", "created")
				cluster.end(former, next)
			})
		}
	}
}

// A shard that does not stop within the grace period moves anyway, and can no longer write.
func TestSlowShardIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, logs := newWorld(t, 0), &lineRecorder{}
		var stops atomic.Int32
		firstStopIsSlow := func(m manager.Manager) error {
			return m.Add(manager.RunnableFunc(func(ctx context.Context) error {
				<-ctx.Done()
				if stops.Add(1) > 1 {
					return nil
				}
				time.Sleep(time.Minute) // twice the grace period
				if err := m.GetClient().Create(context.Background(), newPod("ns", "late")); err == nil {
					t.Error("Create succeeded in a shard that was given up, want an error")
				}
				return nil
			}))
		}
		a := cluster.start("a", 2, withLog(logs), withSetup(firstStopIsSlow))
		time.Sleep(3 * time.Second)

		b := cluster.start("b", 2)
		time.Sleep(70 * time.Second)

		cluster.has("after the move", shardsPerReplica{"a": 1, "b": 1})
		logs.wantLineWith(t, "Gave up a shard")
		cluster.end(a, b)
	})
}

func unownedShardsGauge(t *testing.T) float64 {
	t.Helper()
	families, err := metrics.Registry.Gather()
	for _, family := range families {
		if family.GetName() == "wherry_shards_unowned" {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Errorf("wherry_shards_unowned is missing (error of Gather: %v)", err)
	return 0
}

// A replica never starts more than MaxPerReplica shards, and reports those that are left over.
func TestMaxPerReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shardCount = 8
		cluster, logs := newWorld(t, 4), &lineRecorder{}
		atMostTwo := func(_ *manager.Options, o *shards.Options) { o.MaxPerReplica = 2 }

		replicas := []*process{cluster.start("a", shardCount, atMostTwo, withLog(logs))}
		time.Sleep(20 * time.Second)

		logs.wantLineWith(t, "raise MaxPerReplica")
		expect.Equal(t, "unowned shards with one replica", unownedShardsGauge(t), shardCount-2)

		for _, name := range []string{"b", "c", "d"} {
			replicas = append(replicas, cluster.start(name, shardCount, atMostTwo))
			time.Sleep(300 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)

		cluster.has("with four replicas", shardsPerReplica{"a": 2, "b": 2, "c": 2, "d": 2})
		expect.Equal(t, "unowned shards with four replicas", unownedShardsGauge(t), 0)
		expect.Equal(t, "caches that a has ever filled", len(cluster.cachesOf("a")), 2)
		cluster.end(replicas...)
	})
}

// A replica keeps its shards for as long as it works on them, even if its stop outlasts all leases.
func TestShardsAreKeptDuringASlowStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withLongGrace := func(o *manager.Options, _ *shards.Options) { o.GracefulShutdownTimeout = new(2 * time.Minute) }
		withSlowStop := withSetup(func(m manager.Manager) error {
			return m.Add(manager.RunnableFunc(func(ctx context.Context) error {
				<-ctx.Done()
				time.Sleep(100 * time.Second)
				return nil
			}))
		})
		cluster := newWorld(t, 2)
		a := cluster.start("a", 2, withLongGrace, withSlowStop)
		settle()

		a.stop()
		b := cluster.start("b", 2)
		time.Sleep(90 * time.Second)
		cluster.has("while a is stopping", shardsPerReplica{"a": 2})

		cluster.end(a)
		settle()
		cluster.has("after a has stopped", shardsPerReplica{"b": 2})
		cluster.end(b)
	})
}

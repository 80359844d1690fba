// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

const (
	shardCount      = 8
	shardNamespaces = 1000
	shardLabel      = "test-of" // lets each test cache only its own objects

	// maxImbalance is the factor by which a replica may exceed its even part of the memory or work.
	maxImbalance = 1.3
)

// shardedReplica is a running sharded manager. It records its shards and what it has reconciled.
type shardedReplica struct {
	*replica

	mu         sync.Mutex
	reconciled map[client.ObjectKey]int
	caches     map[client.Reader]bool // of the shards that the replica owns
	log        strings.Builder
}

func (s *shardedReplica) Reconcile(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconciled[req.NamespacedName]++
	return reconcile.Result{}, nil
}

// setup is called for each shard.
func (s *shardedReplica) setup(m manager.Manager) error {
	// A runnable that needs leadership runs while the replica owns the shard.
	err := m.Add(manager.RunnableFunc(func(ctx context.Context) error {
		s.setOwned(m.GetCache(), true)
		<-ctx.Done()
		s.setOwned(m.GetCache(), false)
		return nil
	}))
	if err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(s)
}

func (s *shardedReplica) setOwned(cache client.Reader, owned bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if owned {
		s.caches[cache] = true
	} else {
		delete(s.caches, cache)
	}
}

// counts returns the numbers of shards, of objects in their caches, and of objects reconciled.
func (s *shardedReplica) counts(t *testing.T) (owned, cached, reconciled int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.caches {
		var list corev1.ConfigMapList
		if err := c.List(t.Context(), &list); err != nil {
			t.Error(err)
		}
		cached += len(list.Items)
	}
	return len(s.caches), cached, len(s.reconciled)
}

// resetReconciled resets what was reconciled.
func (s *shardedReplica) resetReconciled() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.reconciled)
}

// startShardedReplica starts a replica that caches the ConfigMaps with this label.
func startShardedReplica(t *testing.T, lease, label string) *shardedReplica {
	t.Helper()
	s := &shardedReplica{reconciled: map[client.ObjectKey]int{}, caches: map[client.Reader]bool{}}
	o := electionOptions(lease)
	o.Logger = funcr.New(func(_, args string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.log.WriteString(args + "\n")
	}, funcr.Options{})
	o.Cache.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{shardLabel: label})

	m, err := shards.NewManager(config, o, shards.Options{Count: shardCount, Setup: s.setup})
	must(t, err)
	s.replica = runInBackground(t, m)
	return s
}

// stop stops the replica, and checks its log.
func (s *shardedReplica) stop(t *testing.T) {
	t.Helper()
	expect.ErrorIs(t, "Start", s.replica.stop(), nil)
	if strings.Contains(s.log.String(), "cannot filter by shard") {
		t.Error("the log says that the server cannot filter by shard")
	}
}

// isComplete reports whether the replica is one of n that have divided the shards, and has
// reconciled its objects.
func (s *shardedReplica) isComplete(t *testing.T, n int) bool {
	owned, cached, reconciled := s.counts(t)
	return owned == shardCount/n && cached > 0 && reconciled == cached
}

// waitUntilComplete waits for what isComplete reports, but lists the caches only once. A cache
// keeps decoded copies of objects that are read often, so polling it would add to its memory.
func (s *shardedReplica) waitUntilComplete(t *testing.T, n int) {
	t.Helper()
	eventually(t, timeout, fmt.Sprintf("one of %d replicas has its shards", n), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.caches) == shardCount/n
	})
	_, cached, _ := s.counts(t)
	eventually(t, timeout, fmt.Sprintf("one of %d replicas has reconciled its %d objects",
		n, cached), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.caches) == shardCount/n && cached > 0 && len(s.reconciled) == cached
	})
}

// Each of n replicas must need about 1/n of the memory of a single one, and do 1/n of the work.
func TestShardsDivideWorkAndMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it creates 1,000 namespaces")
	}

	var objects []*corev1.ConfigMap
	for i := range shardNamespaces {
		// The number comes first, because the end of a name hardly changes its hash.
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%04d-tenant", i)}}
		cm := &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: ns.Name,
				Name:      "object",
				Labels:    map[string]string{shardLabel: "shards"},
			},
			BinaryData: map[string][]byte{"large": make([]byte, 20_000)},
		}
		_, _ = rand.Read(cm.BinaryData["large"]) // so that the cache cannot compress it; it never fails
		must(t, live.Create(t.Context(), ns))
		must(t, live.Create(t.Context(), cm))
		objects = append(objects, cm)
	}

	t.Run("memory", measureMemory)
	t.Run("work", func(t *testing.T) { measureWork(t, objects) })
}

// measureMemory starts one replica at a time. The others have only leases, so all memory belongs to
// this one.
func measureMemory(t *testing.T) {
	logIdleUsage(t)

	bytesOfSingleReplica := 0
	for _, n := range []int{1, 2, 4, 8} {
		lease := uniqueName("shards")
		for i := range n - 1 {
			createLeaseOfFakeReplica(t, lease, i)
		}

		_, before := processUsage()
		r := startShardedReplica(t, lease, "shards")
		r.waitUntilComplete(t, n)
		_, after := processUsage()

		used := after - before
		if n == 1 {
			bytesOfSingleReplica = used
		}
		fraction := float64(used) / float64(bytesOfSingleReplica)
		t.Logf("one of %d replicas takes %.1f MB, %.3f of a single one", n, float64(used)/1e6, fraction)
		if limit := maxImbalance / float64(n); fraction > limit {
			t.Errorf("one of %d replicas takes %.3f of the memory of a single one, want at most %.3f",
				n, fraction, limit)
		}
		r.stop(t)
	}
}

// logIdleUsage logs what a shard without objects costs.
func logIdleUsage(t *testing.T) {
	goroutinesBefore, bytesBefore := processUsage()
	idle := startShardedReplica(t, uniqueName("shards"), "nothing") // no object has this label
	eventually(t, timeout, "the replica has all shards", func() bool {
		owned, _, _ := idle.counts(t)
		return owned == shardCount
	})

	goroutines, bytes := processUsage()
	t.Logf("an idle shard has %d goroutines, and takes %d kB with the stacks",
		(goroutines-goroutinesBefore)/shardCount, (bytes-bytesBefore)/shardCount/1024)
	idle.stop(t)
}

// createLeaseOfFakeReplica makes the real replica believe that it must leave shards to another.
func createLeaseOfFakeReplica(t *testing.T, lease string, index int) {
	other := &coordinationv1.Lease{}
	other.Namespace, other.Name = "default", fmt.Sprint(lease, "-other-", index)
	other.Labels = map[string]string{
		"shards.wherry.dev/operator": lease,
		"shards.wherry.dev/count":    fmt.Sprint(shardCount),
	}
	other.Spec.HolderIdentity = new(fmt.Sprint("~other-", index)) // sorts after the real identity
	other.Spec.LeaseDurationSeconds = new(int32(3600))
	must(t, live.Create(t.Context(), other))
}

// processUsage returns the number of goroutines, and the memory of heap and stacks.
func processUsage() (goroutines, bytes int) {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second one empties sync.Pools
	runtime.ReadMemStats(&m)
	return runtime.NumGoroutine(), int(m.HeapAlloc + m.StackInuse)
}

// measureWork starts up to eight replicas. Each time, it changes all objects. Every replica must
// hold its part of them, and reconcile exactly those that it holds.
func measureWork(t *testing.T, objects []*corev1.ConfigMap) {
	lease := uniqueName("shards")
	var replicas []*shardedReplica
	for _, n := range []int{1, 2, 4, 8} {
		began := time.Now()
		for len(replicas) < n {
			replicas = append(replicas, startShardedReplica(t, lease, "shards"))
		}
		// After a change, a replica has also reconciled objects that are now in other shards.
		eventually(t, timeout, fmt.Sprintf("%d replicas have %d shards each", n, shardCount/n), func() bool {
			return allSatisfy(replicas, func(r *shardedReplica) bool {
				owned, cached, reconciled := r.counts(t)
				return owned == shardCount/n && cached > 0 && reconciled >= cached
			})
		})
		t.Logf("%d replicas share the shards after %s", n, time.Since(began).Round(time.Millisecond))

		for _, r := range replicas {
			r.resetReconciled()
		}
		for _, cm := range objects {
			cm.Data, cm.BinaryData = map[string]string{"replicas": fmt.Sprint(n)}, nil
			must(t, live.Update(t.Context(), cm))
		}
		eventually(t, timeout, "each replica has reconciled exactly its objects", func() bool {
			return allSatisfy(replicas, func(r *shardedReplica) bool { return r.isComplete(t, n) })
		})

		sum, most := 0, 0
		for _, r := range replicas {
			_, _, reconciled := r.counts(t)
			sum, most = sum+reconciled, max(most, reconciled)
		}
		t.Logf("each of %d replicas has reconciled at most %d of %d objects", n, most, sum)
		expect.Equal(t, fmt.Sprintf("objects reconciled by %d replicas", n), sum, len(objects))
		if limit := maxImbalance * float64(sum) / float64(n); float64(most) > limit {
			t.Errorf("one of %d replicas has reconciled %d objects, want at most %.0f", n, most, limit)
		}
	}
	for _, r := range replicas {
		r.stop(t)
	}
}

func allSatisfy(replicas []*shardedReplica, ok func(*shardedReplica) bool) bool {
	return !slices.ContainsFunc(replicas, func(r *shardedReplica) bool { return !ok(r) })
}

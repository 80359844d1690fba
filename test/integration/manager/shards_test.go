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
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

const (
	shardCount      = 8
	shardNamespaces = 1000
	shardLabel      = "test-of"
)

// share is what one replica did and holds.
type share struct {
	manager.Manager
	cancel context.CancelFunc
	ended  chan error

	mu         sync.Mutex
	reconciled map[client.ObjectKey]int
	caches     map[client.Reader]bool // of the shards that the replica owns
	log        strings.Builder
}

func (s *share) Reconcile(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconciled[req.NamespacedName]++
	return reconcile.Result{}, nil
}

// setup is called for each shard.
func (s *share) setup(m manager.Manager) error {
	// A runnable that needs leadership runs while the replica owns the shard.
	err := m.Add(manager.RunnableFunc(func(ctx context.Context) error {
		s.own(m.GetCache(), true)
		<-ctx.Done()
		s.own(m.GetCache(), false)
		return nil
	}))
	if err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(s)
}

func (s *share) own(cache client.Reader, owned bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if owned {
		s.caches[cache] = true
	} else {
		delete(s.caches, cache)
	}
}

// measured returns the numbers of shards, of objects in their caches, and of objects reconciled.
func (s *share) measured(t *testing.T) (owned, cached, reconciled int) {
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

// forget resets what was reconciled.
func (s *share) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.reconciled)
}

// startShare starts a replica that caches the ConfigMaps with this label.
func startShare(t *testing.T, lease, label string) *share {
	t.Helper()
	s := &share{ended: make(chan error, 1), reconciled: map[client.ObjectKey]int{}, caches: map[client.Reader]bool{}}
	o := options(lease)
	o.Logger = funcr.New(func(_, args string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.log.WriteString(args + "\n")
	}, funcr.Options{})
	o.Cache.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{shardLabel: label})
	var err error
	if s.Manager, err = shards.NewManager(config, o, shards.Options{Count: shardCount, Setup: s.setup}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	s.cancel = cancel
	go func() { s.ended <- s.Start(ctx) }()
	t.Cleanup(cancel)
	return s
}

// stop stops the replica, and checks its log.
func (s *share) stop(t *testing.T) {
	t.Helper()
	s.cancel()
	if err := <-s.ended; err != nil {
		t.Error(err)
	}
	if strings.Contains(s.log.String(), "cannot filter by shard") {
		t.Error("the server does not filter")
	}
}

// isComplete reports whether the replica is one of n that have divided the shards, and has reconciled its objects.
func (s *share) isComplete(t *testing.T, n int) bool {
	owned, cached, reconciled := s.measured(t)
	return owned == shardCount/n && cached > 0 && reconciled == cached
}

// waitUntilComplete waits for what isComplete reports, but lists the caches only once. A cache
// keeps decoded copies of objects that are read often, so polling it would add to its memory.
func (s *share) waitUntilComplete(t *testing.T, n int) {
	t.Helper()
	eventually(t, timeout, fmt.Sprintf("one of %d replicas has its shards", n), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.caches) == shardCount/n
	})
	_, cached, _ := s.measured(t)
	eventually(t, timeout, fmt.Sprintf("one of %d replicas has reconciled its %d objects", n, cached), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.caches) == shardCount/n && cached > 0 && len(s.reconciled) == cached
	})
}

// TestShardsDivideWorkAndMemory checks what each of one to eight replicas holds and does.
func TestShardsDivideWorkAndMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it creates 1,000 namespaces")
	}
	var objects []*corev1.ConfigMap
	for i := range shardNamespaces {
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%04d-tenant", i)}} // the end of a name hardly changes the hash
		cm := &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "object", Labels: map[string]string{shardLabel: "shards"}},
			BinaryData: map[string][]byte{"large": make([]byte, 20_000)},
		}
		_, _ = rand.Read(cm.BinaryData["large"]) // so that the cache cannot compress it; it never fails
		for _, obj := range []client.Object{ns, cm} {
			if err := live.Create(t.Context(), obj); err != nil {
				t.Fatal(err)
			}
		}
		objects = append(objects, cm)
	}
	t.Run("memory", measureMemory)
	t.Run("work", func(t *testing.T) { measureWork(t, objects) })
}

// measureMemory starts one replica at a time. The others have only leases, so all memory belongs to this one.
func measureMemory(t *testing.T) {
	goroutines, bytes := usage()
	idle := startShare(t, unique("shards"), "nothing")
	eventually(t, timeout, "the replica has all shards", func() bool {
		owned, _, _ := idle.measured(t)
		return owned == shardCount
	})
	moreGoroutines, moreBytes := usage()
	t.Logf("an idle shard has %d goroutines, and takes %d kB with the stacks", (moreGoroutines-goroutines)/shardCount, (moreBytes-bytes)/shardCount>>10)
	idle.stop(t)
	all := 0
	for _, n := range []int{1, 2, 4, 8} {
		lease := unique("shards")
		for i := range n - 1 {
			other := &coordinationv1.Lease{
				ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprint(lease, "-other-", i), Labels: map[string]string{
					"shards.wherry.dev/operator": lease, "shards.wherry.dev/count": fmt.Sprint(shardCount),
				}},
				Spec: coordinationv1.LeaseSpec{HolderIdentity: ptr.To(fmt.Sprint("~other-", i)), LeaseDurationSeconds: ptr.To[int32](3600)},
			}
			if err := live.Create(t.Context(), other); err != nil {
				t.Fatal(err)
			}
		}
		_, before := usage()
		r := startShare(t, lease, "shards")
		r.waitUntilComplete(t, n)
		_, after := usage()
		if n == 1 {
			all = after - before
		}
		part := float64(after-before) / float64(all)
		t.Logf("one of %d replicas takes %.1f MB, %.3f of a single one", n, float64(after-before)/1e6, part)
		if part > 1.3/float64(n) {
			t.Errorf("one of %d replicas takes %.3f of the memory of a single one, want at most %.3f", n, part, 1.3/float64(n))
		}
		r.stop(t)
	}
}

// usage returns the number of goroutines, and the memory of heap and stacks.
func usage() (goroutines, bytes int) {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return runtime.NumGoroutine(), int(m.HeapAlloc + m.StackInuse)
}

// measureWork starts up to eight replicas. Each time, it changes all objects. Every replica must hold its part of them, and reconcile
// exactly those that it holds.
func measureWork(t *testing.T, objects []*corev1.ConfigMap) {
	lease := unique("shards")
	var replicas []*share
	for _, n := range []int{1, 2, 4, 8} {
		began := time.Now()
		for len(replicas) < n {
			replicas = append(replicas, startShare(t, lease, "shards"))
		}
		// After a change, a replica has also reconciled objects that are now in other shards.
		eventually(t, timeout, fmt.Sprintf("%d replicas have %d shards each", n, shardCount/n), func() bool {
			return !slices.ContainsFunc(replicas, func(r *share) bool {
				owned, cached, reconciled := r.measured(t)
				return owned != shardCount/n || cached == 0 || reconciled < cached
			})
		})
		t.Logf("%d replicas share the shards after %s", n, time.Since(began).Round(time.Millisecond))
		for _, r := range replicas {
			r.forget()
		}
		for _, cm := range objects {
			cm.Data, cm.BinaryData = map[string]string{"replicas": fmt.Sprint(n)}, nil
			if err := live.Update(t.Context(), cm); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, timeout, "each replica has reconciled exactly its objects", func() bool {
			return !slices.ContainsFunc(replicas, func(r *share) bool { return !r.isComplete(t, n) })
		})
		sum, most := 0, 0
		for _, r := range replicas {
			_, _, reconciled := r.measured(t)
			sum, most = sum+reconciled, max(most, reconciled)
		}
		t.Logf("each of %d replicas has reconciled at most %d of %d objects", n, most, sum)
		if sum != len(objects) || float64(most) > 1.3*float64(sum)/float64(n) {
			t.Errorf("%d replicas have reconciled %d objects, and one of them %d; want %d, divided evenly", n, sum, most, len(objects))
		}
	}
	for _, r := range replicas {
		r.stop(t)
	}
}

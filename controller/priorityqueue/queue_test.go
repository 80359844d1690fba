// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
)

// TestStartStop checks that all workers and producers return when the queue is
// shut down, whenever that happens (controller-runtime#3538, controller-runtime#3239).
func TestStartStop(t *testing.T) {
	const rounds, workers, producers = 500, 20, 4
	for round := range rounds {
		q := New[int]("")
		var wg sync.WaitGroup
		for range workers {
			wg.Go(func() {
				for {
					key, shutdown := q.Get()
					if shutdown {
						return
					}
					if key%7 == 0 {
						q.AddRateLimited(key)
					}
					q.Forget(key)
					q.Done(key)
				}
			})
		}
		for p := range producers {
			wg.Go(func() {
				for i := range 50 {
					q.Add(i)
					q.AddAfter(100+i, time.Duration(p)*time.Microsecond)
				}
			})
		}
		wg.Go(func() {
			if round%2 == 0 {
				q.ShutDownWithDrain()
			}
			q.ShutDown()
		})
		ended := make(chan struct{})
		go func() {
			wg.Wait()
			close(ended)
		}()
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Fatalf("round %d: workers or producers hang", round)
		}
		if _, shutdown := q.Get(); !shutdown {
			t.Fatalf("round %d: Get after ShutDown hands out a key", round)
		}
	}
}

// TestOneWorkerPerKey has many workers and few keys, and checks that no two
// workers get the same key.
func TestOneWorkerPerKey(t *testing.T) {
	const keys, workers, adds = 5, 20, 5000
	q := New[int]("")
	var inHand [keys]atomic.Int32
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for {
				key, shutdown := q.Get()
				if shutdown {
					return
				}
				if inHand[key].Add(1) != 1 {
					t.Errorf("key %d is with two workers", key)
				}
				inHand[key].Add(-1)
				q.Done(key)
			}
		})
	}
	for i := range adds {
		q.Add(i % keys)
	}
	q.ShutDownWithDrain()
	wg.Wait()
}

// TestGetBlocks checks that Get waits for a key, for a due time, and for
// ShutDown.
func TestGetBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New[string]("")
		got := make(chan string)
		go func() {
			for {
				key, shutdown := q.Get()
				if shutdown {
					close(got)
					return
				}
				q.Done(key)
				got <- key
			}
		}()
		synctest.Wait()
		q.Add("now")
		if key := <-got; key != "now" {
			t.Errorf("got %q, want now", key)
		}
		began := time.Now()
		q.AddAfter("later", time.Hour)
		q.AddAfter("sooner", time.Minute)
		if key := <-got; key != "sooner" || time.Since(began) != time.Minute {
			t.Errorf("got %q after %s, want sooner after 1m", key, time.Since(began))
		}
		if key := <-got; key != "later" || time.Since(began) != time.Hour {
			t.Errorf("got %q after %s, want later after 1h", key, time.Since(began))
		}
		q.ShutDown()
		if _, ok := <-got; ok {
			t.Error("Get did not return at ShutDown")
		}
	})
}

// TestNoStarvation checks that keys with a low priority are processed although
// there are always keys with a higher one (controller-runtime#3496).
func TestNoStarvation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const low, urgent, pace = 20, 200, 100 * time.Millisecond
		q := New[int]("")
		defer q.ShutDown()
		priority := -100
		for key := range low {
			q.AddWithOpts(AddOpts{Priority: &priority}, -1-key)
		}
		for key := range urgent {
			q.Add(key)
		}
		began := time.Now()
		limit := ageAfter + ageShare*low*pace
		for seen := 0; seen < low; {
			key, _ := q.Get()
			time.Sleep(pace)
			q.Done(key)
			if key < 0 {
				seen++
			} else {
				q.Add(key) // keep the queue full
			}
			if took := time.Since(began); took > limit+pace {
				t.Fatalf("after %s only %d of %d low keys were served; the bound is %s", took, seen, low, limit)
			}
		}
	})
}

// faultyLimiter returns invalid delays.
type faultyLimiter struct {
	workqueue.TypedRateLimiter[string]
	when func(string) time.Duration
}

func (l faultyLimiter) When(key string) time.Duration { return l.when(key) }

// TestFaultyRateLimiter checks that an invalid delay is replaced and logged
// once.
func TestFaultyRateLimiter(t *testing.T) {
	for name, when := range map[string]func(string) time.Duration{
		"negative": func(string) time.Duration { return -5 * time.Second },
		"panics":   func(string) time.Duration { panic("boom") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lines []string
				q := New("odd", func(o *Opts[string]) {
					o.RateLimiter = faultyLimiter{when: when}
					o.Log = funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{})
				})
				defer q.ShutDown()
				for range 3 {
					began := time.Now()
					q.AddRateLimited("the key")
					key, _ := q.Get()
					q.Done(key)
					if took := time.Since(began); took != time.Second {
						t.Errorf("the key came back after %s, want 1s", took)
					}
				}
				if len(lines) != 1 || !strings.Contains(lines[0], "the key") {
					t.Errorf("the lines are %q, want one with the key", lines)
				}
			})
		})
	}
}

// TestVeryLongDelay checks that a very long delay does not overflow.
func TestVeryLongDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[string](), newQueueMetrics("", nil), nil)
		defer q.ShutDown()
		q.AddAfter("k", 1<<63-1)
		time.Sleep(365 * 24 * time.Hour)
		if q.Len() != 0 {
			t.Error("a delay of 292 years was over after one")
		}
	})
}

// TestManyPriorities checks that empty levels are removed when there are many.
func TestManyPriorities(t *testing.T) {
	q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[int](), newQueueMetrics("", nil), nil)
	defer q.ShutDown()
	const n = 1000
	for i := range n {
		p := (i * 7919) % n
		q.AddWithOpts(AddOpts{Priority: &p}, p)
	}
	for want := n - 1; want >= 0; want-- {
		if key, _ := q.Get(); key != want {
			t.Fatalf("got %d, want %d", key, want)
		}
		q.Done(want)
		if want%100 == 0 {
			checkInvariants(t, q)
		}
	}
	if len(q.levels) > maxEmptyLevels+1 {
		t.Errorf("%d levels are left", len(q.levels))
	}
}

// TestMemoryAfterBurst checks that the memory needed for many keys is released.
func TestMemoryAfterBurst(t *testing.T) {
	q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[int](), newQueueMetrics("", nil), nil)
	defer q.ShutDown()
	for i := range shrinkAbove + 1 {
		q.Add(i)
	}
	for range shrinkAbove + 1 {
		key, _ := q.Get()
		q.Done(key)
	}
	if len(q.entries) != 0 || q.peakEntries > shrinkAbove {
		t.Errorf("after a burst: %d slots, in a map made for %d", len(q.entries), q.peakEntries)
	}
}

// TestTraced checks that every method that adds a key records the cause.
func TestTraced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[string](), newQueueMetrics("", nil), nil)
		defer q.ShutDown()
		for name, add := range map[string]func(*Traced[string]){
			"Add":            func(face *Traced[string]) { face.Add("k") },
			"AddAfter":       func(face *Traced[string]) { face.AddAfter("k", time.Second) },
			"AddRateLimited": func(face *Traced[string]) { face.AddRateLimited("k") },
			"AddWithOpts":    func(face *Traced[string]) { face.AddWithOpts(AddOpts{}, "k") },
		} {
			for _, serial := range []bool{true, false} {
				face := Trace[string](q, serial)
				face.SetCause("test", Deleted, types.NamespacedName{})
				add(face)
				taken, _ := q.Take()
				q.Done(taken.Key)
				causes, missed := taken.Causes()
				if len(causes) != 1 || causes[0].Source != "test" || causes[0].Event != Deleted || causes[0].Count != 1 || missed != 0 {
					t.Errorf("%s: the causes are %v and %d more", name, causes, missed)
				}
			}
		}
	})
}

// TestAllocations checks that adding a key allocates only its entry.
func TestAllocations(t *testing.T) {
	q := New("allocations", func(o *Opts[string]) { o.Log = logr.Discard() })
	defer q.ShutDown()
	key := "k"
	if n := testing.AllocsPerRun(1000, func() {
		q.Add(key)
		k, _ := q.Get()
		q.Forget(k)
		q.Done(k)
	}); n > 1 {
		t.Errorf("%v allocations per item", n)
	}
}

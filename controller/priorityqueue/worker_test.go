// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
)

// blockedWorkers is a group of workers that keep each key until the test lets
// them continue.
type blockedWorkers struct {
	q       *queue[int]
	mu      sync.Mutex
	held    map[int]bool
	proceed chan struct{} // each value lets one worker continue
	wg      sync.WaitGroup
}

func startBlockedWorkers(q *queue[int], workers int) *blockedWorkers {
	c := &blockedWorkers{q: q, held: map[int]bool{}, proceed: make(chan struct{})}
	for range workers {
		c.wg.Go(c.work)
	}
	synctest.Wait()
	return c
}

func (c *blockedWorkers) work() {
	t, shutdown := c.q.Take()
	for !shutdown {
		c.mu.Lock()
		c.held[t.Key] = true
		c.mu.Unlock()
		<-c.proceed
		c.mu.Lock()
		delete(c.held, t.Key)
		c.mu.Unlock()
		c.q.Finish(t)
		t, shutdown = c.q.Take()
	}
}

// stop lets all workers continue and waits for them.
func (c *blockedWorkers) stop() {
	close(c.proceed)
	c.q.ShutDown()
	c.wg.Wait()
}

// TestEveryWorkerIsWoken checks that every ready key wakes a worker, whatever
// way it became ready.
func TestEveryWorkerIsWoken(t *testing.T) {
	const workers = 10
	all := make([]int, workers)
	for i := range all {
		all[i] = i
	}
	for name, fill := range map[string]func(*blockedWorkers){
		"one by one": func(c *blockedWorkers) {
			for _, key := range all {
				c.q.Add(key)
			}
		},
		"together":     func(c *blockedWorkers) { c.q.AddWithOpts(AddOpts{}, all...) },
		"due together": func(c *blockedWorkers) { c.q.AddWithOpts(AddOpts{After: time.Second}, all...); time.Sleep(time.Second) },
		"by many at once": func(c *blockedWorkers) {
			for _, key := range all {
				c.wg.Go(func() { c.q.Add(key) })
			}
		},
		"added again while in work": func(c *blockedWorkers) {
			c.q.AddWithOpts(AddOpts{}, all...)
			synctest.Wait()
			c.q.AddWithOpts(AddOpts{}, all...)
			for range all {
				c.proceed <- struct{}{}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[int](), newQueueMetrics("", nil), nil)
				c := startBlockedWorkers(q, workers)
				fill(c)
				synctest.Wait()
				checkInvariants(t, q)
				if len(c.held) != workers {
					t.Errorf("%d of %d keys are with a worker", len(c.held), workers)
				}
				c.stop()
			})
		})
	}
}

// observations is a histogram that stores all values.
type observations struct {
	mu  sync.Mutex
	all []float64
}

func (o *observations) Observe(v float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = append(o.all, v)
}

// TestDurationMetrics checks the metrics for how long a key waited and how long
// it was processed.
func TestDurationMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var worked, waited observations
		m := newQueueMetrics("", nil)
		m.work, m.latency = &worked, &waited
		q := newQueue(workqueue.DefaultTypedItemBasedRateLimiter[int](), m, recovery.NewRecorder("", logr.Discard()))
		q.Add(1)
		time.Sleep(time.Second)
		c := startBlockedWorkers(q, 1)
		time.Sleep(time.Minute)
		c.proceed <- struct{}{}
		synctest.Wait()
		if got := worked.all; len(got) != 1 || got[0] != 60 {
			t.Errorf("the work took %v seconds, want [60]", got)
		}
		q.Add(2)
		synctest.Wait()
		if got := waited.all; len(got) != 2 || got[0] != 1 || got[1] != 0 {
			t.Errorf("the keys waited %v seconds, want [1 0]", got)
		}
		c.stop()
	})
}

func TestDoneAndDrainWakeAnIdleWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, got := New[string](""), make(chan string, 1)
		defer q.ShutDown()
		q.Add("k")
		q.Get()
		q.Add("k")
		for _, step := range []struct {
			wake func()
			want string
		}{{func() { q.Done("k") }, "k false"}, {q.ShutDownWithDrain, " true"}} {
			go func() {
				key, shutdown := q.Get()
				got <- fmt.Sprint(key, " ", shutdown)
			}()
			synctest.Wait()
			began := time.Now()
			go step.wake()
			result := <-got
			if result != step.want || time.Since(began) != 0 {
				t.Errorf("Get returned %q after %s, want %q at once", result, time.Since(began), step.want)
			}
		}
	})
}

func TestShutDownKeepsOnlyRunningKeys(t *testing.T) {
	for _, shutDown := range []func(*queue[string]){(*queue[string]).ShutDown, (*queue[string]).ShutDownWithDrain} {
		synctest.Test(t, func(t *testing.T) {
			q := New[string]("").(*queue[string])
			defer q.ShutDown()
			q.Add("running")
			q.Get()
			q.AddWithOpts(AddOpts{After: time.Second}, "delayed", "running")
			go shutDown(q)
			synctest.Wait()
			checkInvariants(t, q)
			if _, delayed, due := q.InspectKeys([]string{"delayed", "running"}); delayed != 0 || len(due) != 0 {
				t.Errorf("%d keys are delayed, and %v are due", delayed, due)
			}
		})
	}
}

func TestShutDownDropsReadyKeys(t *testing.T) {
	q := New[string]("").(*queue[string])
	q.AddWithOpts(AddOpts{}, "running", "ready")
	q.Get()
	q.Add("running")
	q.ShutDown()
	if _, _, due := q.InspectKeys([]string{"running", "ready"}); len(due) != 0 {
		t.Errorf("%v are still due", due)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
)

// model is a simple and slow implementation of the queue: a slice that is
// searched linearly.
type model struct {
	items         []*modelItem
	inFlight      map[int]bool
	seq           int
	skippedOldest int
}

type modelItem struct {
	key, priority int
	due           time.Time // zero when ready
	order         int       // position among the ready items of one priority
	since         time.Time
	age           int // position among all ready items
	blocked       bool
}

func (m *model) find(key int) *modelItem {
	for _, i := range m.items {
		if i.key == key {
			return i
		}
	}
	return nil
}

func (m *model) ready(i *modelItem, since time.Time) {
	m.seq++
	i.due, i.since, i.order, i.age = time.Time{}, since, m.seq, m.seq
	i.blocked = m.inFlight[i.key]
}

func (m *model) add(now time.Time, key, priority int, after time.Duration) {
	i := m.find(key)
	if i == nil {
		m.seq++
		i = &modelItem{key: key, priority: priority, due: now.Add(after), order: m.seq}
		m.items = append(m.items, i)
		if after <= 0 {
			m.ready(i, now)
		}
		return
	}
	raised := priority > i.priority
	i.priority = max(i.priority, priority)
	if i.due.IsZero() {
		if raised {
			m.seq++
			i.order = m.seq
		}
		return
	}
	switch {
	case after <= 0:
		m.ready(i, now)
	case now.Add(after).Before(i.due):
		i.due = now.Add(after)
	}
}

// promote makes all due items ready, ordered by due time and then by arrival.
func (m *model) promote(now time.Time) {
	for {
		var next *modelItem
		for _, i := range m.items {
			if i.due.IsZero() || i.due.After(now) {
				continue
			}
			if next == nil || i.due.Before(next.due) || i.due.Equal(next.due) && i.order < next.order {
				next = i
			}
		}
		if next == nil {
			return
		}
		m.ready(next, next.due)
	}
}

func (m *model) get(now time.Time) (key, priority int, ok bool) {
	m.promote(now)
	var best, oldest *modelItem
	for _, i := range m.items {
		if !i.due.IsZero() || i.blocked {
			continue
		}
		if oldest == nil || i.age < oldest.age {
			oldest = i
		}
		if best == nil || i.priority > best.priority || i.priority == best.priority && i.order < best.order {
			best = i
		}
	}
	if best == nil {
		return 0, 0, false
	}
	if best != oldest {
		m.skippedOldest++
		if m.skippedOldest >= ageShare && now.Sub(oldest.since) >= ageAfter {
			best = oldest
		}
	}
	if best == oldest {
		m.skippedOldest = 0
	}
	for n, i := range m.items {
		if i == best {
			m.items = append(m.items[:n], m.items[n+1:]...)
			break
		}
	}
	m.inFlight[best.key] = true
	return best.key, best.priority, true
}

func (m *model) done(key int) {
	delete(m.inFlight, key)
	if i := m.find(key); i != nil && i.due.IsZero() {
		i.blocked = false
	}
}

func (m *model) len() (n int) {
	for _, i := range m.items {
		if i.due.IsZero() {
			n++
		}
	}
	return n
}

// TestModel runs random operations on the queue and on the model and compares
// all results.
func TestModel(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { compare(t, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func compare(t *testing.T, r *rand.Rand) {
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[int](minRetryDelay, maxRetryDelay)
	q := newQueue[int](limiter, newQueueMetrics("", nil), recovery.NewRecorder("", logr.Discard()))
	defer q.ShutDown()
	m := &model{inFlight: map[int]bool{}}
	keys := 1 + r.IntN(30)
	manyPriorities := r.IntN(4) == 0
	inHand := map[int]Taken[int]{}
	for step := range 1500 {
		key := r.IntN(keys)
		switch op := r.IntN(10); {
		case op < 5:
			priority := []int{-100, 0, 0, 10}[r.IntN(4)]
			if manyPriorities {
				priority = r.IntN(200) - 100
			}
			var after time.Duration
			if r.IntN(3) == 0 {
				after = time.Duration(r.IntN(3000)) * time.Millisecond
			}
			q.AddWithOpts(AddOpts{Priority: &priority, After: after}, key)
			m.add(time.Now(), key, priority, after)
		case op < 8:
			take(t, q, m, inHand, step)
		case op < 9:
			last, held := inHand[key]
			delete(inHand, key)
			if held {
				m.done(key)
			}
			if held && r.IntN(2) == 0 {
				q.Finish(last)
			} else {
				q.Done(key)
			}
		default:
			time.Sleep(time.Duration(r.IntN(4000)) * time.Millisecond)
			synctest.Wait()
			m.promote(time.Now())
		}
		checkInvariants(t, q)
		if got, want := q.Len(), m.len(); got != want {
			t.Fatalf("step %d: Len is %d, want %d", step, got, want)
		}
	}
}

// take gets the next key, if there is one.
func take(t *testing.T, q *queue[int], m *model, inHand map[int]Taken[int], step int) {
	t.Helper()
	key, priority, ok := m.get(time.Now())
	if !ok {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.promote(q.now()); q.byAge.firstIdle() != nil {
			t.Fatalf("step %d: %d is ready, want nothing", step, q.byAge.firstIdle().key)
		}
		return
	}
	got, shutdown := q.Take()
	if shutdown || got.Key != key || got.Priority != priority {
		t.Fatalf("step %d: got %d with priority %d (shut down %t), want %d with %d", step, got.Key, got.Priority, shutdown, key, priority)
	}
	inHand[key] = got
}

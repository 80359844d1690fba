// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//nolint:unused // the linter does not see calls through the generic interface line
package priorityqueue

import (
	linked "container/list"
	"fmt"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
)

// FairBy makes tenants take turns in the queue, so that a tenant with many keys does not starve the
// rest. The tenant function maps a key to its tenant, such as its namespace. Within each priority,
// the queue serves the tenants round-robin, and each tenant's keys in order.
//
// With round-robin alone, the last keys of a busy tenant could wait for a very long time, because
// all other tenants get a turn between any two of them. So while any key has been waiting for at
// least ageAfter, every second key taken from its priority is the oldest one, whichever tenant it
// belongs to.
//
// The tenant function is called on every add, without the queue's lock held. If it is nil, all keys
// belong to the same tenant.
func FairBy[T comparable](tenant func(key T) string) Opt[T] {
	return func(o *Opts[T]) { o.tenant = &tenant }
}

// tenantOf returns the tenant of a key, or "" if the user's function panics.
func (q *queue[T]) tenantOf(key T) string {
	if q.tenant == nil {
		return ""
	}

	defer func() {
		if p := recover(); p != nil {
			q.limiter.Recorder.Record(recovery.Handler, key, fmt.Errorf("panic in FairBy: %v", p))
		}
	}()
	return q.tenant(key)
}

// A line holds the ready entries of one priority, and decides which of them is processed next. An
// ordinary queue uses a list, which is first in, first out. A queue with FairBy uses turns.
type line[T comparable] interface {
	pushBack(*entry[T])
	remove(*entry[T])

	// take removes an entry because a worker is about to process it.
	take(*entry[T])

	// firstIdle returns the oldest entry that no worker is processing, or nil.
	firstIdle() *entry[T]

	// choose returns the entry to process next, given first, the result of firstIdle.
	choose(first *entry[T], now int64) *entry[T]

	size() int
}

func (q *queue[T]) newLine() line[T] {
	if q.tenant == nil {
		return &list[T]{}
	}
	return &turns[T]{}
}

func (l *list[T]) take(e *entry[T])                          { l.remove(e) }
func (l *list[T]) choose(first *entry[T], _ int64) *entry[T] { return first }
func (l *list[T]) size() int                                 { return l.len }

// turns keeps a list for each tenant that has ready entries, and serves the lists round-robin.
type turns[T comparable] struct {
	order      linked.List                // each tenant's *list[T]; the front has the next turn
	byTenant   map[string]*linked.Element // each tenant's element in order
	all        list[T]                    // the entries of all tenants, oldest first
	tookOldest bool                       // the entry taken last was the oldest idle one
}

func (t *turns[T]) size() int { return t.all.len }

func (t *turns[T]) pushBack(e *entry[T]) {
	t.all.pushBack(e)
	if t.all.len == 1 {
		t.byTenant = map[string]*linked.Element{}
	}

	if t.byTenant[e.tenant] == nil {
		t.byTenant[e.tenant] = t.order.PushBack(&list[T]{link: tenantLink})
	}
	t.byTenant[e.tenant].Value.(*list[T]).pushBack(e)
}

func (t *turns[T]) remove(e *entry[T]) {
	turn := t.byTenant[e.tenant]
	entries := turn.Value.(*list[T])
	entries.remove(e)
	if entries.len == 0 {
		t.order.Remove(turn)
		delete(t.byTenant, e.tenant)
	}

	t.all.remove(e)
	if t.all.len == 0 {
		t.byTenant = nil // free the memory, because a map never shrinks
	}
}

func (t *turns[T]) take(e *entry[T]) {
	t.tookOldest = e == t.all.firstIdle()
	t.order.MoveToBack(t.byTenant[e.tenant])
	t.remove(e)
}

func (t *turns[T]) firstIdle() *entry[T] { return t.all.firstIdle() }

func (t *turns[T]) choose(first *entry[T], now int64) *entry[T] {
	// An entry that has waited too long goes out of turn, but never twice in a row.
	if !t.tookOldest && now-first.readySince >= int64(ageAfter) {
		return first
	}

	for turn := t.order.Front(); turn != nil; turn = turn.Next() {
		if e := turn.Value.(*list[T]).firstIdle(); e != nil {
			return e
		}
	}
	return first
}

// oldestBelow returns the oldest idle entry with a lower priority than top, or top if there is
// none. A fair queue uses it to keep low priorities from starving. It can't simply use the oldest
// entry overall, which would belong to whichever tenant is flooding the queue.
func (q *queue[T]) oldestBelow(top *entry[T]) *entry[T] {
	oldest := top
	for _, l := range q.levels[:q.levels.find(top.priority)] {
		if e := l.ready.firstIdle(); e != nil && (oldest == top || e.readySince < oldest.readySince) {
			oldest = e
		}
	}
	return oldest
}

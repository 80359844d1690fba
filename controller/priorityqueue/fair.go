// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//nolint:unused // the linter does not see calls through the generic interface line
package priorityqueue

import (
	linked "container/list"
	"fmt"

	"github.com/wherry-dev/wherry/controller/recovery"
)

// FairBy makes tenants take turns within each priority, however many keys they
// have. The keys of one tenant keep their order. tenant is called for each add,
// without the queue's lock. If it is nil, all keys have the same tenant.
//
// Turns alone would make a tenant with many keys wait for all others again and
// again. So while a key has waited for AgeAfter, every second key of its
// priority is the one that came first.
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

// line orders the ready entries of one priority. It is a list, or the turns of a fair queue.
type line[T comparable] interface {
	pushBack(*entry[T])
	remove(*entry[T])
	take(*entry[T])                              // remove, for a worker
	firstIdle() *entry[T]                        // in order of arrival
	choose(first *entry[T], now int64) *entry[T] // the entry for a worker: first, or one that may pass it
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

// turns has a list for each tenant with ready entries, and serves them round robin.
type turns[T comparable] struct {
	order     linked.List // of *list[T]
	byTenant  map[string]*linked.Element
	all       list[T] // in order of arrival
	tookFirst bool    // the last worker got the first of all
}

func (t *turns[T]) size() int { return t.all.len }

func (t *turns[T]) pushBack(e *entry[T]) {
	if t.all.pushBack(e); t.all.len == 1 {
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
	if entries.remove(e); entries.len == 0 {
		t.order.Remove(turn)
		delete(t.byTenant, e.tenant)
	}
	if t.all.remove(e); t.all.len == 0 {
		t.byTenant = nil // a map never shrinks
	}
}

func (t *turns[T]) take(e *entry[T]) {
	t.tookFirst = e == t.all.firstIdle()
	t.order.MoveToBack(t.byTenant[e.tenant])
	t.remove(e)
}

func (t *turns[T]) firstIdle() *entry[T] { return t.all.firstIdle() }

func (t *turns[T]) choose(first *entry[T], now int64) *entry[T] {
	if !t.tookFirst && now-first.readySince >= int64(AgeAfter) {
		return first
	}
	for turn := t.order.Front(); turn != nil; turn = turn.Next() {
		if e := turn.Value.(*list[T]).firstIdle(); e != nil {
			return e
		}
	}
	return first
}

// oldestBelow returns the oldest entry of the lower priorities, or else top. The oldest of all entries would
// belong to the tenant that floods the queue.
func (q *queue[T]) oldestBelow(top *entry[T]) *entry[T] {
	oldest := top
	for _, l := range q.levels[:q.levels.find(top.priority)] {
		if e := l.ready.firstIdle(); e != nil && (oldest == top || e.readySince < oldest.readySince) {
			oldest = e
		}
	}
	return oldest
}

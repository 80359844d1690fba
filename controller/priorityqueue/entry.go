// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import "sort"

// state says where the key of an entry is queued. A key can be queued and in
// flight at the same time; see entry.inFlight.
type state uint8

const (
	notQueued state = iota
	waiting         // in the heap
	ready           // in the list of its level
)

// entry is the queue's record of a key. It exists while the key is queued or in
// flight.
type entry[T comparable] struct {
	key      T
	tenant   string // in a fair queue
	priority int

	// links has a pair for each list: of the level, byAge, inFlight and the tenant.
	links [4]links[T]

	state    state
	inFlight bool

	level      *level[T] // set while the entry is ready
	readySince int64     // queue time at which it became ready
	startedAt  int64     // queue time at which a worker got it

	due       int64 // queue time at which a waiting entry becomes ready
	seq       uint64
	heapIndex int

	causes causes
}

type links[T comparable] struct{ next, prev *entry[T] }

const (
	levelLink = iota
	ageLink
	flightLink
	tenantLink
)

// list is a doubly linked list of entries. link selects which of an entry's
// links it uses.
type list[T comparable] struct {
	head, tail *entry[T]
	link, len  int
}

func (l *list[T]) pushBack(e *entry[T]) {
	l.len++
	links := &e.links[l.link]
	links.next, links.prev = nil, l.tail
	if l.tail == nil {
		l.head = e
	} else {
		l.tail.links[l.link].next = e
	}
	l.tail = e
}

func (l *list[T]) remove(e *entry[T]) {
	l.len--
	links := &e.links[l.link]
	if links.prev == nil {
		l.head = links.next
	} else {
		links.prev.links[l.link].next = links.next
	}
	if links.next == nil {
		l.tail = links.prev
	} else {
		links.next.links[l.link].prev = links.prev
	}
	links.next, links.prev = nil, nil
}

// firstIdle returns the first entry that no worker has, or nil. It passes at
// most one entry for each worker.
func (l *list[T]) firstIdle() *entry[T] {
	e := l.head
	for e != nil && e.inFlight {
		e = e.links[l.link].next
	}
	return e
}

// level holds the ready entries of one priority.
type level[T comparable] struct {
	priority int
	ready    line[T]
	depth    gauge
}

// maxEmptyLevels is how many empty levels are kept. Controllers use only a few
// priorities; with more, levels are created again when they are needed.
const maxEmptyLevels = 25

// levels are sorted by priority, lowest first.
type levels[T comparable] []*level[T]

// find returns the position of the first level whose priority is at least p.
func (ls levels[T]) find(p int) int {
	return sort.Search(len(ls), func(i int) bool { return ls[i].priority >= p })
}

// firstIdle returns the first idle entry of the highest level that has one, or nil.
func (ls levels[T]) firstIdle() *entry[T] {
	for i := len(ls) - 1; i >= 0; i-- {
		if e := ls[i].ready.firstIdle(); e != nil {
			return e
		}
	}
	return nil
}

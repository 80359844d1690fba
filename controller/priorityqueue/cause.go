// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Event is the kind of event that caused a key to be added.
type Event uint8

// The events.
const (
	Unknown Event = iota
	Initial       // the object existed when the watch started
	Created
	Updated
	Resynced // an update without a change
	Deleted
	Generic
	Requeued // the reconciler asked for it
	Retried  // the last reconcile failed
)

var eventNames = [...]string{"unknown", "initial", "created", "updated", "resynced", "deleted", "generic", "requeued", "retried"}

func (e Event) String() string {
	if int(e) < len(eventNames) {
		return eventNames[e]
	}
	return eventNames[Unknown]
}

// Cause is a reason why a key was added. Causes with the same source and event are merged; Object
// is then the latest object, and Count is their number.
type Cause struct {
	Source string
	Event  Event
	Object types.NamespacedName
	Count  int

	// Change describes the change of the object for the debug page. Only [Taken.ShownCauses] returns
	// it, so it is nil in the causes that a reconciler sees.
	Change *Change
}

// Change describes a change of an object. It must not be modified.
type Change struct {
	Kind       string   // such as "Pod"
	Fields     []string // fields that an update changed, such as "spec.replicas"
	MoreFields int      // the number of changed fields that Fields omits
	IDs        []string // of the first merged changes, by which package history finds the authors
	StatusOnly bool     // an update changed nothing but the status
}

// maxIDs is how many changes of a merged cause are identified.
const maxIDs = 300

// merge returns the description of both changes, or false if they differ.
func (c *Change) merge(other *Change) (*Change, bool) {
	switch {
	case c == nil || other == nil:
		return c, c == other
	case c.Kind != other.Kind || c.MoreFields != other.MoreFields || !slices.Equal(c.Fields, other.Fields):
		return nil, false
	case len(c.IDs) >= maxIDs:
		return c, true
	}
	merged := *c
	merged.IDs = slices.Concat(c.IDs, other.IDs)
	return &merged, true
}

// How many causes are kept for a key. Further ones are only counted: the first causes are the ones
// that made the key ready. Causes for the debug page need more room, because each set of changed
// fields takes a place.
const (
	maxCauses      = 4
	maxShownCauses = 16
)

// causes holds the causes of a key. The debug page has a list of its own, so that turning it on
// changes nothing that a reconciler sees.
type causes struct {
	plain causeList  // without changes
	shown *causeList // nil until a cause has a change
}

func (cs *causes) add(c *Cause) {
	if c.Source == "" {
		return
	}

	if c.Change != nil && cs.shown == nil {
		shown := cs.plain
		shown.more = slices.Clone(shown.more)
		cs.shown = &shown
	}
	if cs.shown != nil && !cs.shown.merge(c) {
		cs.shown.add(c, cs.shown.makeRoomFor(c))
	}

	plain := Cause{Source: c.Source, Event: c.Event, Object: c.Object}
	if !cs.plain.merge(&plain) {
		hasRoom := len(cs.plain.more) < maxCauses-1
		cs.plain.add(&plain, hasRoom)
	}
}

// causeList is a limited list of causes. The first one is stored without an allocation, because
// most keys have only one.
type causeList struct {
	first  Cause
	more   []Cause
	missed int
}

// merge counts c in a cause that is like it, and reports whether there is one.
func (l *causeList) merge(c *Cause) bool {
	if l.first.merge(c) {
		return true
	}
	for i := range l.more {
		if l.more[i].merge(c) {
			return true
		}
	}
	return false
}

// add appends c if there is room, and otherwise counts it as missed.
func (l *causeList) add(c *Cause, hasRoom bool) {
	added := *c
	added.Count = 1

	switch {
	case l.first.Count == 0:
		l.first = added
	case hasRoom:
		l.more = append(l.more, added)
	default:
		l.missed++
	}
}

func (l *causeList) all() (list []Cause, missed int) {
	if l.first.Count == 0 {
		return nil, 0
	}
	return append([]Cause{l.first}, l.more...), l.missed
}

// A causeGroup identifies causes that differ only in the fields that have changed.
type causeGroup struct {
	source     string
	event      Event
	statusOnly bool
}

func (c *Cause) group() causeGroup {
	return causeGroup{source: c.Source, event: c.Event, statusOnly: c.Change != nil && c.Change.StatusOnly}
}

// makeRoomFor reports whether c can be added to the debug page's list.
//
// If all places are taken, it drops the latest cause of the largest group, unless the group of c is
// about as large. That way, the many status updates of starting pods cannot crowd out the one
// change of their owner's spec.
func (l *causeList) makeRoomFor(c *Cause) bool {
	if len(l.more) < maxShownCauses-1 {
		return true
	}

	places := map[causeGroup]int{l.first.group(): 1}
	latestOfLargest, largest := 0, 0
	for i := range l.more {
		group := l.more[i].group()
		places[group]++
		if places[group] >= largest {
			latestOfLargest, largest = i, places[group]
		}
	}
	if places[c.group()]+1 >= largest {
		return false
	}

	l.missed += l.more[latestOfLargest].Count
	l.more = slices.Delete(l.more, latestOfLargest, latestOfLargest+1)
	return true
}

func (c *Cause) merge(other *Cause) bool {
	if c.Event != other.Event || c.Source != other.Source {
		return false
	}
	change, same := c.Change.merge(other.Change)
	if !same {
		return false
	}
	c.Object, c.Change = other.Object, change
	c.Count++
	return true
}

// takeAll returns the causes and clears the set.
func (cs *causes) takeAll() causes {
	handed := *cs
	*cs = causes{}
	return handed
}

// Taken is a key returned by Take, with what the queue knows about it.
type Taken[T comparable] struct {
	Key      T
	Priority int
	Waited   time.Duration // how long the key was ready before it was taken
	causes   causes
	entry    *entry[T]
}

// Causes returns why the key was added since it was last taken, oldest first.
// missed is the number of further causes, which the queue had no room for.
func (t Taken[T]) Causes() (list []Cause, missed int) { return t.causes.plain.all() }

// ShownCauses returns the causes as the debug page shows them. Unlike Causes, it includes each
// cause's Change, and does not merge causes whose changes differ.
func (t Taken[T]) ShownCauses() (list []Cause, missed int) {
	if t.causes.shown == nil {
		return t.Causes()
	}
	return t.causes.shown.all()
}

// Causal is a queue that records causes. The queues of New implement it.
type Causal[T comparable] interface {
	PriorityQueue[T]

	// AddWithCause is AddWithOpts for one key, and records the cause.
	AddWithCause(o AddOpts, c Cause, item T)

	// Take is Get, and also returns the priority and the causes.
	Take() (t Taken[T], shutdown bool)

	// Finish is Done for the result of Take. It must be called once.
	Finish(t Taken[T])
}

// Traced is a queue that adds every key with the cause that was set last. Each
// source has its own, and sets the cause before it calls its event handler.
type Traced[T comparable] struct {
	Causal[T]

	// Describe, if set, returns the Change of the cause for each added key. It
	// can return nil.
	Describe func(item T) *Change

	serial bool
	mu     sync.Mutex // not used if serial
	cause  Cause
}

// Trace wraps q for one source. It is safe for concurrent use; a handler that
// adds keys after it has returned may get a later cause. Set serial only if the
// handler is called by one goroutine at a time and adds keys only during the
// call: then no lock is needed.
func Trace[T comparable](q Causal[T], serial bool) *Traced[T] {
	return &Traced[T]{Causal: q, serial: serial}
}

// SetCause sets the cause of the following adds.
func (t *Traced[T]) SetCause(source string, e Event, object types.NamespacedName) {
	if !t.serial {
		t.mu.Lock()
		defer t.mu.Unlock()
	}
	t.cause.Source, t.cause.Event, t.cause.Object = source, e, object
}

func (t *Traced[T]) currentCause() Cause {
	if !t.serial {
		t.mu.Lock()
		defer t.mu.Unlock()
	}
	return t.cause
}

func (t *Traced[T]) add(o AddOpts, why Cause, item T) {
	if t.Describe != nil {
		why.Change = t.Describe(item)
	}
	t.AddWithCause(o, why, item)
}

// Add implements workqueue.TypedInterface.
func (t *Traced[T]) Add(item T) {
	t.add(AddOpts{}, t.currentCause(), item)
}

// AddAfter implements workqueue.TypedDelayingInterface.
func (t *Traced[T]) AddAfter(item T, d time.Duration) {
	t.add(AddOpts{After: d}, t.currentCause(), item)
}

// AddRateLimited implements workqueue.TypedRateLimitingInterface.
func (t *Traced[T]) AddRateLimited(item T) {
	t.add(AddOpts{RateLimited: true}, t.currentCause(), item)
}

// AddWithOpts implements PriorityQueue.
func (t *Traced[T]) AddWithOpts(o AddOpts, items ...T) {
	why := t.currentCause()
	for _, item := range items {
		t.add(o, why, item)
	}
}

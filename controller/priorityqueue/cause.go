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

// Cause is a reason why a key was added. Causes with the same source, event and
// changed fields are merged; Object is then the latest object, and Count is
// their number.
type Cause struct {
	Source string
	Event  Event
	Object types.NamespacedName
	Count  int

	// Change describes the change of the object. It is nil unless the controller
	// is shown on the debug page or the key is reconciled very often.
	Change *Change
}

// Change describes a change of an object. It must not be modified.
type Change struct {
	Kind       string   // such as "Pod"
	Fields     []string // fields that an update changed, such as "spec.replicas"
	MoreFields int      // the number of changed fields that Fields omits
	IDs        []string // of the first merged changes, by which package history finds the authors
	StatusOnly bool     // an update changed nothing but the status

	// Shown is set if the debug page shows the change. The queue then keeps more causes and IDs.
	Shown bool
}

// How many changes of a merged cause are identified.
const (
	maxIDs      = 8
	maxShownIDs = 300
)

// merge returns the description of both changes, or false if they differ.
func (c *Change) merge(other *Change) (*Change, bool) {
	switch {
	case c == nil || other == nil:
		return c, c == other
	case c.Kind != other.Kind || c.MoreFields != other.MoreFields || !slices.Equal(c.Fields, other.Fields):
		return nil, false
	case len(c.IDs) >= maxShownIDs || len(c.IDs) >= maxIDs && !c.Shown:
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

// causes is a limited set of causes. The first one is stored without
// an allocation, because most keys have only one.
type causes struct {
	first  Cause
	more   []Cause
	missed int
}

func (cs *causes) add(c *Cause) {
	if c.Source == "" {
		return
	}
	if cs.first.Count == 0 {
		cs.first, cs.first.Count = *c, 1
		return
	}
	if cs.first.merge(c) {
		return
	}
	for i := range cs.more {
		if cs.more[i].merge(c) {
			return
		}
	}
	if len(cs.more) >= maxCauses-1 && !cs.makeRoomFor(c) {
		cs.missed++
		return
	}
	cs.more = append(cs.more, *c)
	cs.more[len(cs.more)-1].Count = 1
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

func isShown(c Cause) bool { return c.Change != nil && c.Change.Shown }

// makeRoomFor reports whether c can be added beyond maxCauses, which only the debug page allows.
//
// If those places are taken too, it drops the latest cause of the largest group, unless the group of
// c is about as large. That way, the many status updates of starting pods cannot crowd out the one
// change of their owner's spec.
func (cs *causes) makeRoomFor(c *Cause) bool {
	// A retry has no Change, so the other causes must tell whether there is a page.
	if !isShown(*c) && !slices.ContainsFunc(cs.more, isShown) {
		return false
	}
	if len(cs.more) < maxShownCauses-1 {
		return true
	}

	places := map[causeGroup]int{cs.first.group(): 1}
	latestOfLargest, largest := 0, 0
	for i := range cs.more {
		group := cs.more[i].group()
		places[group]++
		if places[group] >= largest {
			latestOfLargest, largest = i, places[group]
		}
	}
	if places[c.group()]+1 >= largest {
		return false
	}

	cs.missed += cs.more[latestOfLargest].Count
	cs.more = slices.Delete(cs.more, latestOfLargest, latestOfLargest+1)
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
	causes   causes
	entry    *entry[T]
}

// Causes returns why the key was added since it was last taken, oldest first.
// missed is the number of further causes, which the queue had no room for.
func (t Taken[T]) Causes() (list []Cause, missed int) {
	if t.causes.first.Count == 0 {
		return nil, 0
	}
	return append([]Cause{t.causes.first}, t.causes.more...), t.causes.missed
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

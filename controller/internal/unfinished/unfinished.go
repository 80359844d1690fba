// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unfinished

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// State describes how an object's last reconcile ended. It is used as a metric label value.
type State string

// The states. Finished objects are not counted.
const (
	Finished State = ""
	Waiting  State = "waiting"
	Stalled  State = "stalled"
	Failing  State = "failing"
)

// Key is the context key of a reconcile's *Note.
type Key struct{}

// A Note carries information from a reconcile to the controller that its result cannot express.
type Note struct {
	condition atomic.Pointer[string]

	mu            sync.Mutex
	retryWithin   time.Duration
	requeueWithin time.Duration
}

// NoteCondition tells the controller which kstatus condition of the object is true, such as
// "Stalled" or "Reconciling". It does nothing outside of a reconcile.
func NoteCondition(ctx context.Context, condition string) {
	if n, ok := ctx.Value(Key{}).(*Note); ok {
		n.condition.Store(&condition)
	}
}

// RetryWithin tells the controller to reconcile the object again within limit if this reconcile
// returns an error. A Result cannot express that, because the controller ignores a RequeueAfter
// that comes with an error, as controller-runtime does.
//
// The limit does not shorten a delay that the error or a retry policy asks for. If RetryWithin is
// called several times, the shortest limit applies. It does nothing outside of a reconcile, or if
// limit is not positive.
func RetryWithin(ctx context.Context, limit time.Duration) {
	n, ok := ctx.Value(Key{}).(*Note)
	if !ok {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.retryWithin = shorter(n.retryWithin, limit)
}

// RetryLimit returns the shortest limit passed to RetryWithin, or zero.
func (n *Note) RetryLimit() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.retryWithin
}

// RequeueWithin is like RetryWithin, but applies if the reconcile returns no error. It is for
// functions that need another reconcile, but have no Result to say so.
func RequeueWithin(ctx context.Context, limit time.Duration) {
	n, ok := ctx.Value(Key{}).(*Note)
	if !ok {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.requeueWithin = shorter(n.requeueWithin, limit)
}

// RequeueAfter returns the shorter of requested, the delay in the reconcile's result, and the limits
// passed to RequeueWithin. It is zero if there is neither.
func (n *Note) RequeueAfter(requested time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return shorter(requested, n.requeueWithin)
}

// shorter returns the shorter of two delays. One that is not positive counts as none.
func shorter(current, limit time.Duration) time.Duration {
	if limit > 0 && (current <= 0 || limit < current) {
		return limit
	}
	return current
}

// Refine corrects s, the state that the controller derived from a reconcile's result, with the
// condition passed to NoteCondition. Stalled overrides any state, and Reconciling turns Finished
// into Waiting.
func (n *Note) Refine(s State) State {
	switch condition := n.condition.Load(); {
	case condition != nil && *condition == "Stalled":
		return Stalled
	case condition != nil && *condition == "Reconciling" && s == Finished:
		return Waiting
	}
	return s
}

// A Set holds the unfinished objects of one run of a controller, and counts them in gauges. It
// increments and decrements the gauges instead of setting them, because the controllers of several
// shards share them.
type Set[K comparable] struct {
	gauges map[State]prometheus.Gauge
	mu     sync.Mutex
	states map[K]State
}

// NewSet returns an empty set. gauges must have the labels controller and state.
func NewSet[K comparable](gauges *prometheus.GaugeVec, controller string) *Set[K] {
	s := &Set[K]{gauges: map[State]prometheus.Gauge{}, states: map[K]State{}}
	for _, state := range []State{Waiting, Stalled, Failing} {
		s.gauges[state] = gauges.WithLabelValues(controller, string(state))
	}
	return s
}

// Put records the state of an object.
func (s *Set[K]) Put(key K, state State) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if old, had := s.states[key]; had {
		s.gauges[old].Dec()
		delete(s.states, key)
	}
	if state != Finished {
		s.gauges[state].Inc()
		s.states[key] = state
	}
}

// IsEmpty reports whether all objects are finished.
func (s *Set[K]) IsEmpty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.states) == 0
}

// Forget removes the objects for which gone is true.
func (s *Set[K]) Forget(gone func(K, State) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.states, func(key K, state State) bool {
		if !gone(key, state) {
			return false
		}
		s.gauges[state].Dec()
		return true
	})
}

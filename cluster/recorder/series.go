// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/record/util"
	"k8s.io/utils/ptr"
)

// These are client-go's numbers.
const (
	// seriesEnd is how long a series lasts after its last event, and how often that is checked.
	seriesEnd = 6 * time.Minute
	// seriesPeriod is how often the counts of all series are sent, which also keeps their events from expiring.
	seriesPeriod = 30 * time.Minute
	// An event is sent up to maxTries times, with retryAfter and up to retryJitter of it in between.
	maxTries    = 12
	retryAfter  = 10 * time.Second
	retryJitter = 0.25
)

// maxPending is how many events can wait for the server. It limits the memory that an outage takes.
const maxPending = 10_000

// seriesKey is equal for events that repeat each other. The references include the resourceVersions: an event
// about an object that has changed is no repetition.
type seriesKey struct {
	eventtype, action, reason, controller string
	regarding, related                    corev1.ObjectReference
}

func keyOf(e *eventsv1.Event) seriesKey {
	return seriesKey{e.Type, e.Action, e.Reason, e.ReportingController, e.Regarding, ptr.Deref(e.Related, corev1.ObjectReference{})}
}

// series is an event and its repetitions.
type series struct {
	first *eventsv1.Event      // never changed
	turn  chan struct{}        // full while a count is sent, so that a lower one cannot overtake it
	seen  eventsv1.EventSeries // guarded by seriesSender.mu
	sent  int32                // likewise: the last count that the server has answered
}

// seriesSender sends events.k8s.io/v1 events by the rules of client-go's tools/events, which links every API
// group. The first event is created. The second one makes it a series. Further ones only increase the count, which
// is sent periodically and at the end. No event waits for another one.
type seriesSender struct {
	api      endpoint
	log      logr.Logger
	ctx      context.Context // of the requests
	stopping context.Context // ends when the program stops
	running  sync.WaitGroup

	mu               sync.Mutex
	active           map[seriesKey]*series
	stamp            int64 // the number in the name of the last event
	pending, dropped int
}

// start sends events until ctx ends or stop is called. stop sends the remaining counts and waits for all requests.
func (s *seriesSender) start(ctx context.Context) (stop func()) {
	stopping, cancel := context.WithCancel(ctx)
	s.ctx, s.stopping, s.active = ctx, stopping, map[seriesKey]*series{}
	s.every(seriesEnd, s.finish)
	s.every(seriesPeriod, func(r *series) {
		if s.seen(r).Count > 1 {
			s.logFailure(r, s.sendCount(r))
		}
	})
	return func() {
		cancel()
		s.mu.Lock()
		for _, r := range s.active {
			if r.seen.Count > r.sent {
				s.dispatch(r, s.sendCount)
			}
		}
		s.mu.Unlock()
		s.running.Wait()
	}
}

// every calls visit for all series, once in each period.
func (s *seriesSender) every(period time.Duration, visit func(*series)) {
	s.running.Go(func() {
		for s.pause(period) {
			s.mu.Lock()
			all := slices.Collect(maps.Values(s.active))
			s.mu.Unlock()
			for _, r := range all {
				if s.stopping.Err() == nil {
					visit(r)
				}
			}
		}
	})
}

// pause waits for d. It returns false if the program stops first.
func (s *seriesSender) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.stopping.Done():
		return false
	}
}

// add sends an event or counts it.
func (s *seriesSender) add(event *eventsv1.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := keyOf(event)
	if r := s.active[key]; r != nil {
		r.seen = eventsv1.EventSeries{Count: r.seen.Count + 1, LastObservedTime: event.EventTime}
		if r.seen.Count == 2 {
			s.dispatch(r, s.sendCount)
		}
		return
	}
	s.stamp = max(s.stamp+1, event.EventTime.UnixNano()) // unique even if the clock is coarse
	event.Name = util.GenerateEventName(truncate(event.Regarding.Name, 200), s.stamp)
	r := &series{first: event, turn: make(chan struct{}, 1), seen: eventsv1.EventSeries{Count: 1, LastObservedTime: event.EventTime}, sent: 1}
	if s.dispatch(r, s.sendFirst) {
		s.active[key] = r
	}
}

// dispatch calls send in a goroutine until the server answers. It returns false if too many events are pending.
// s.mu must be held.
func (s *seriesSender) dispatch(r *series, send func(*series) error) bool {
	if s.pending >= maxPending {
		if s.dropped++; s.dropped == 1 {
			s.log.Error(nil, "Too many events wait for the API server, dropping new ones", "waiting", s.pending)
		}
		return false
	}

	s.pending++
	s.running.Go(func() {
		err := send(r)
		for try := 1; unanswered(err) && try < maxTries && s.stopping.Err() == nil; try++ {
			if try == 1 {
				s.log.Info("Could not send an event, will retry", "error", err.Error())
			}
			s.pause(wait.Jitter(retryAfter, retryJitter)) // if the program stops, there is one last try
			err = send(r)
		}
		s.logFailure(r, err)

		// Wait until half are gone, so that a sender at its limit does not log for each event.
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.pending--; s.pending < maxPending/2 && s.dropped > 0 {
			s.log.Info("Dropped events because too many were waiting", "count", s.dropped)
			s.dropped = 0
		}
	})
	return true
}

// logFailure logs err, unless the event is already stored or its namespace is being deleted.
func (s *seriesSender) logFailure(r *series, err error) {
	if err != nil && !apierrors.IsAlreadyExists(err) && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		s.log.Error(err, "Could not send an event", "event", r.first.Namespace+"/"+r.first.Name, "reason", r.first.Reason, "note", r.first.Note)
	}
}

func (s *seriesSender) seen(r *series) eventsv1.EventSeries {
	s.mu.Lock()
	defer s.mu.Unlock()
	return r.seen
}

// finish sends the final count of a series that has ended, and forgets the series once the server has answered.
func (s *seriesSender) finish(r *series) {
	seen := s.seen(r)
	if time.Since(seen.LastObservedTime.Time) <= seriesEnd {
		return
	}
	var err error
	if seen.Count > 1 {
		err = s.sendCount(r)
		s.logFailure(r, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !unanswered(err) && r.seen.Count == seen.Count {
		delete(s.active, keyOf(r.first))
	}
}

func (s *seriesSender) sendFirst(r *series) error {
	event := *r.first // encoding sets its kind
	return s.api.create(s.ctx, &event).Error()
}

// sendCount sends the current count of a series.
func (s *seriesSender) sendCount(r *series) error {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	event := *r.first
	event.Series = new(s.seen(r))
	patch, err := json.Marshal(map[string]*eventsv1.EventSeries{"series": event.Series})
	if err != nil {
		return err
	}
	err = s.api.patch(s.ctx, &event, patch).Error()
	if apierrors.IsNotFound(err) { // the first event has expired, or has not arrived
		err = s.api.create(s.ctx, &event).Error()
	}
	if apierrors.IsAlreadyExists(err) { // it has arrived in the meantime
		err = s.api.patch(s.ctx, &event, patch).Error()
	}
	if !unanswered(err) {
		s.mu.Lock()
		defer s.mu.Unlock()
		r.sent = event.Series.Count
	}
	return err
}

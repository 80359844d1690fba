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

// These values match those of client-go's event broadcaster.
const (
	// seriesEnd is how long a series may be idle before it ends, and how often we check for that.
	seriesEnd = 6 * time.Minute

	// seriesPeriod is how often the counts of all series are sent. Sending them also keeps the
	// stored events from expiring.
	seriesPeriod = 30 * time.Minute

	// An event is sent up to maxTries times. The delay between attempts is retryAfter, plus a random
	// jitter of up to the fraction retryJitter.
	maxTries    = 12
	retryAfter  = 10 * time.Second
	retryJitter = 0.25
)

// maxPending caps the number of events waiting to reach the server, to bound memory use during an
// outage.
const maxPending = 10_000

// A seriesKey identifies a series: events with equal keys count as repetitions. The references
// include resourceVersions, so an event about an object that has changed starts a new series.
type seriesKey struct {
	eventtype, action, reason, controller string
	regarding, related                    corev1.ObjectReference
}

func keyOf(e *eventsv1.Event) seriesKey {
	return seriesKey{e.Type, e.Action, e.Reason, e.ReportingController, e.Regarding, ptr.Deref(e.Related, corev1.ObjectReference{})}
}

// A series tracks an event that may recur. The API server stores all occurrences as one Event
// object with a count.
type series struct {
	// first is the event that started the series. It is never modified.
	first *eventsv1.Event

	// sendLock is a semaphore that serializes the sending of counts, so that a lower count cannot
	// overwrite a higher one.
	sendLock chan struct{}

	// The remaining fields are guarded by seriesSender.mu.
	seen      eventsv1.EventSeries // how often the event has occurred, and when it last did
	sentCount int32                // the last count to which the server has responded; at first 1
}

// A seriesSender sends events.k8s.io/v1 events. It follows the rules of client-go's tools/events,
// which is not used here because it would link every API group into the binary.
//
// The first occurrence of an event creates an Event object, and the second turns it into a series.
// Later occurrences only increment an in-memory count, which is sent periodically and when the
// series ends. Events are sent concurrently, so they don't block each other.
type seriesSender struct {
	api      endpoint
	log      logr.Logger
	ctx      context.Context // used for requests; stop does not cancel it
	stopping context.Context // done once stop is called or ctx ends
	running  sync.WaitGroup

	mu               sync.Mutex
	active           map[seriesKey]*series
	nameSuffix       int64 // the number at the end of the newest event's name
	pending, dropped int   // sends in progress, and sends dropped since the last report
}

// start runs the sender in the background until ctx ends or stop is called. stop flushes the unsent
// counts and waits for all requests to finish.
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
			if r.seen.Count > r.sentCount {
				s.dispatch(r, s.sendCount)
			}
		}
		s.mu.Unlock()

		s.running.Wait()
	}
}

// every starts a goroutine that calls visit for each active series once per period, until the
// sender stops.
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

// pause waits for d. It returns false if the sender stops first.
func (s *seriesSender) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.stopping.Done():
		return false
	}
}

// add counts event as a repetition if its series is active. Otherwise it sends the event and starts
// a new series.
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

	// The suffix always increases, so that names are unique even if the clock is coarse.
	s.nameSuffix = max(s.nameSuffix+1, event.EventTime.UnixNano())
	event.Name = util.GenerateEventName(truncate(event.Regarding.Name, 200), s.nameSuffix)

	r := &series{
		first:     event,
		sendLock:  make(chan struct{}, 1),
		seen:      eventsv1.EventSeries{Count: 1, LastObservedTime: event.EventTime},
		sentCount: 1,
	}
	if s.dispatch(r, s.sendFirst) {
		s.active[key] = r
	}
}

// dispatch calls send in a new goroutine and retries until the server responds, for at most
// maxTries attempts. If too many events are pending, it sends nothing and returns false. The caller
// must hold s.mu.
func (s *seriesSender) dispatch(r *series, send func(*series) error) bool {
	if s.pending >= maxPending {
		s.dropped++
		if s.dropped == 1 {
			s.log.Error(nil, "The event queue is full, dropping new events", "waiting", s.pending)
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
			// If the sender stops, the pause ends early and we make one last attempt.
			s.pause(wait.Jitter(retryAfter, retryJitter))
			err = send(r)
		}
		s.logFailure(r, err)

		s.mu.Lock()
		defer s.mu.Unlock()
		s.pending--

		// Report dropped events only once the backlog has halved. Otherwise a sender at its limit
		// would log for every event.
		if s.pending < maxPending/2 && s.dropped > 0 {
			s.log.Info("Dropped events because the queue was full", "count", s.dropped)
			s.dropped = 0
		}
	})
	return true
}

// logFailure logs a failed attempt to send r. It ignores two harmless errors: the event is already
// stored, or its namespace is being deleted.
func (s *seriesSender) logFailure(r *series, err error) {
	if err != nil && !apierrors.IsAlreadyExists(err) && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		s.log.Error(err, "Could not send an event",
			"event", r.first.Namespace+"/"+r.first.Name,
			"reason", r.first.Reason,
			"note", r.first.Note)
	}
}

func (s *seriesSender) seen(r *series) eventsv1.EventSeries {
	s.mu.Lock()
	defer s.mu.Unlock()
	return r.seen
}

// finish sends the final count of r and forgets the series, if it has been idle for seriesEnd.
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

	// Keep the series if the server didn't respond or the event has recurred in the meantime.
	s.mu.Lock()
	defer s.mu.Unlock()
	if !unanswered(err) && r.seen.Count == seen.Count {
		delete(s.active, keyOf(r.first))
	}
}

func (s *seriesSender) sendFirst(r *series) error {
	event := *r.first // a copy, because encoding sets the object's kind
	return s.api.create(s.ctx, &event).Error()
}

// sendCount sends the current count of a series.
func (s *seriesSender) sendCount(r *series) error {
	r.sendLock <- struct{}{}
	defer func() { <-r.sendLock }()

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
	if apierrors.IsAlreadyExists(err) { // the first event has arrived in the meantime
		err = s.api.patch(s.ctx, &event, patch).Error()
	}

	if !unanswered(err) {
		s.mu.Lock()
		defer s.mu.Unlock()
		r.sentCount = event.Series.Count
	}
	return err
}

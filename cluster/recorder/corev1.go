// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"
)

// coreRecorder records core/v1 events of one component.
type coreRecorder struct {
	recorders *Recorders
	source    corev1.EventSource
}

var _ record.EventRecorder = (*coreRecorder)(nil)

// Event records an event.
func (r *coreRecorder) Event(object runtime.Object, eventtype, reason, message string) {
	r.record(object, nil, eventtype, reason, message)
}

// Eventf records an event with a formatted message.
func (r *coreRecorder) Eventf(object runtime.Object, eventtype, reason, format string, args ...any) {
	r.record(object, nil, eventtype, reason, fmt.Sprintf(format, args...))
}

// AnnotatedEventf is Eventf with annotations on the event.
func (r *coreRecorder) AnnotatedEventf(object runtime.Object, annotations map[string]string, eventtype, reason, format string, args ...any) {
	r.record(object, annotations, eventtype, reason, fmt.Sprintf(format, args...))
}

func (r *coreRecorder) record(object runtime.Object, annotations map[string]string, eventtype, reason, message string) {
	ref, err := r.recorders.reference(object)
	if err == nil {
		err = checkType(eventtype)
	}
	if err != nil {
		r.recorders.logInvalid(err, reason, message)
		return
	}
	r.recorders.logEvent(ref, eventtype, reason, "", message)
	r.recorders.whileRunning(func() {
		// It gets a reference instead of the object, because the default scheme does not contain k8s.io/api.
		recorder := r.recorders.core.broadcaster.NewRecorder(r.recorders.scheme, r.source).WithLogger(r.recorders.log)
		recorder.AnnotatedEventf(ref, maps.Clone(annotations), eventtype, reason, "%s", message)
	})
}

// endMarker is the object of the last event in the queue, which is not sent. A broadcaster has no other way to
// tell that its queue is empty.
var endMarker = corev1.ObjectReference{Kind: "end of the queue"}

// coreSender is the sink of client-go's broadcaster, which queues, counts, combines, limits and retries core/v1
// events.
type coreSender struct {
	api         endpoint
	broadcaster record.EventBroadcaster // that of the program, or nil before start
	ctx         context.Context         // of the requests
	flushed     chan struct{}           // closed when endMarker has arrived
	stalled     chan time.Time          // has the time at which the last request failed, if it got no answer
}

var _ record.EventSink = (*coreSender)(nil)

// start sends events until ctx ends or stop is called. stop waits for the queued ones.
func (s *coreSender) start(ctx context.Context, log logr.Logger) (stop func()) {
	s.ctx, s.flushed, s.stalled = ctx, make(chan struct{}), make(chan time.Time, 1)
	if s.broadcaster != nil {
		// Its other watchers must not see endMarker. It goes on with its queue until the program shuts it down.
		s.ctx = context.WithoutCancel(ctx)
		return s.broadcaster.StartRecordingToSink(s).Stop
	}
	s.broadcaster = record.NewBroadcaster(record.WithContext(logr.NewContext(context.Background(), log)), record.WithSleepDuration(retryAfter))
	s.broadcaster.StartRecordingToSink(s)
	return func() {
		s.flush()
		s.broadcaster.Shutdown()
	}
}

// flush waits until the queue is empty, unless the server cannot be reached.
func (s *coreSender) flush() {
	s.broadcaster.NewRecorder(nil, corev1.EventSource{}).Event(&endMarker, corev1.EventTypeNormal, "", "")
	for {
		select {
		case <-s.flushed:
			return
		case <-s.ctx.Done():
			return
		case at := <-s.stalled:
			if time.Since(at) <= retryAfter {
				return
			}
		}
	}
}

// Create creates an event.
func (s *coreSender) Create(event *corev1.Event) (*corev1.Event, error) {
	if event.InvolvedObject == endMarker {
		close(s.flushed)
		return event, nil
	}
	return s.send(*event, func(e *corev1.Event) rest.Result { return s.api.create(s.ctx, e) })
}

// Update replaces an event.
func (s *coreSender) Update(event *corev1.Event) (*corev1.Event, error) {
	return s.send(*event, func(e *corev1.Event) rest.Result { return s.api.update(s.ctx, e) })
}

// Patch patches an event.
func (s *coreSender) Patch(event *corev1.Event, data []byte) (*corev1.Event, error) {
	return s.send(*event, func(e *corev1.Event) rest.Result { return s.api.patch(s.ctx, e, data) })
}

// send does not wrap errors, because the broadcaster decides by their type.
func (s *coreSender) send(event corev1.Event, request func(*corev1.Event) rest.Result) (*corev1.Event, error) {
	select {
	case <-s.stalled:
	default:
	}
	event.Name = validName(event.Name)
	stored := &corev1.Event{}
	err := request(&event).Into(stored)
	if unanswered(err) {
		select {
		case s.stalled <- time.Now():
		default:
		}
	}
	return stored, err
}

// validName returns a valid name for an event. The correlator names combined events after the object and the
// time. For some objects, the result is too long or contains invalid characters, as in "system:node".
func validName(name string) string {
	if len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	return "event." + name[strings.LastIndexByte(name, '.')+1:]
}

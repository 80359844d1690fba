// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"fmt"
	"maps"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// eventRecorder records events.k8s.io/v1 events of one controller.
type eventRecorder struct {
	recorders      *Recorders
	name, instance string
}

// Eventf records an event.
func (r *eventRecorder) Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any) {
	r.AnnotatedEventf(regarding, related, nil, eventtype, reason, action, note, args...)
}

// AnnotatedEventf records an event with annotations.
func (r *eventRecorder) AnnotatedEventf(regarding, related runtime.Object, annotations map[string]string, eventtype, reason, action, note string, args ...any) {
	message := fmt.Sprintf(note, args...)
	event, err := r.event(regarding, related, eventtype)
	if err != nil {
		r.recorders.logInvalid(err, reason, message)
		return
	}
	event.Annotations = maps.Clone(annotations)
	event.Reason, event.Action, event.Note = reason, action, truncate(message, maxNote)
	r.recorders.logEvent(&event.Regarding, eventtype, reason, action, message)
	r.recorders.whileRunning(func() { r.recorders.series.add(event) })
}

func (r *eventRecorder) event(regarding, related runtime.Object, eventtype string) (*eventsv1.Event, error) {
	if err := checkType(eventtype); err != nil {
		return nil, err
	}
	ref, err := r.recorders.reference(regarding)
	if err != nil {
		return nil, err
	}
	event := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespaceFor(ref)},
		EventTime:  metav1.NowMicro(), Type: eventtype, Regarding: *ref,
		ReportingController: r.name, ReportingInstance: r.instance,
	}
	if related != nil {
		if event.Related, err = r.recorders.reference(related); err != nil {
			r.recorders.log.V(1).Info("Recording an event without its related object", "error", err.Error())
		}
	}
	return event, nil
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
)

// This file has the events workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// recordedEvents records bursts of Kubernetes events. Its goals are that the server stores each
// distinct event, and that the stored counts include every repetition.
type recordedEvents struct {
	Core   bool // use core/v1 instead of events.k8s.io/v1
	Bursts []burst
}

// A burst is a series of events.
type burst struct {
	At     time.Duration // since the start of the run
	Gap    time.Duration // before each event
	Count  int
	Varies []eventField // these fields differ between the events, and all others are equal
}

// An eventField is a part of an event that can decide whether a recorder treats the event as a
// repetition of an earlier one.
type eventField string

const (
	noteField    eventField = "note"
	reasonField  eventField = "reason"
	objectField  eventField = "object"  // the name of the object that the event is about
	versionField eventField = "version" // the resourceVersion of that object
	relatedField eventField = "related" // the name of a second object
)

var eventsKind = workloadKind{
	generate:       randomRecordedEvents,
	length:         13 * time.Minute, // client-go writes the count of a series after 6 to 12 minutes
	faultTargets:   []requestClass{anyRequest},
	objectCounts:   []int{1},
	clientTimeouts: []time.Duration{noTimeout, noTimeout, 2 * time.Second, 30 * time.Second},
}

func randomRecordedEvents(g generator) workload {
	return recordedEvents{
		Core:   g.oneIn(3),
		Bursts: randomSlice(g, between{1, 3}, g.burst),
	}
}

// burst returns a random burst. The note varies twice as often as each other field.
func (g generator) burst() burst {
	start := g.startTime()
	maxCount := pick(g, 3, 12, 50) // 50 exceeds the 25 events that client-go's spam filter allows
	return burst{
		At:    start,
		Count: 1 + g.IntN(maxCount),
		Gap:   time.Millisecond + g.upToSeconds(pick(g, 0, 1, 5)),
		Varies: randomSlice(g, between{0, 3}, func() eventField {
			return pick(g, noteField, noteField, versionField, objectField, relatedField, reasonField)
		}),
	}
}

func (w recordedEvents) run(r *run) {
	p := r.newProgram(withoutElection)
	coreRecorder := p.GetEventRecorderFor("test")
	r.startManager(p)

	record := func(e eventArgs) {
		if w.Core {
			coreRecorder.Event(e.regarding, corev1.EventTypeNormal, e.reason, e.note)
		} else {
			p.recorder.Eventf(e.regarding, e.related, corev1.EventTypeNormal, e.reason, "Test", "%s", e.note)
		}
	}
	for burstIndex, b := range w.Bursts {
		// An event is named after its timestamp, so the offset keeps the names of two bursts apart.
		offset := time.Duration(burstIndex) * time.Microsecond
		firstID := 100 * burstIndex // a burst has fewer than 100 events
		r.goAt(b.At+offset, func() {
			for i := range b.Count {
				if !sleep(r.ctx, b.Gap) {
					return
				}
				record(b.event(firstID + i))
			}
		})
	}

	reachGoalsForStoredEvents(r)
}

// eventArgs are the arguments of one call to a recorder.
type eventArgs struct {
	regarding, related object
	reason, note       string
}

// event returns an event of the burst. Each field has its own name as its value, followed by id
// if the field varies: "note" or "note7".
func (b burst) event(id int) eventArgs {
	valueOf := func(field eventField) string {
		if slices.Contains(b.Varies, field) {
			return fmt.Sprintf("%s%d", field, id)
		}
		return string(field)
	}

	e := eventArgs{
		regarding: typedForm.configMap(valueOf(objectField)),
		reason:    valueOf(reasonField),
		note:      valueOf(noteField),
	}
	e.regarding.SetResourceVersion(valueOf(versionField))
	if slices.Contains(b.Varies, relatedField) {
		e.related = typedForm.configMap(valueOf(relatedField))
	}
	return e
}

// reachGoalsForStoredEvents follows the server's writes until the run ends. The goals are numbers
// of events, not particular events, because it is chance which event a fault hits.
func reachGoalsForStoredEvents(r *run) {
	distinct := map[string]bool{}
	countByName := map[string]int32{}
	var total, reported int32

	r.forEachWrite(func(write revision) {
		content, count, isEvent := describeEvent(write.object)
		if !isEvent {
			return
		}

		distinct[content] = true
		r.reachGoal(fmt.Sprintf("%d different events are stored", len(distinct)))

		// One write can raise the count by many. Each number on the way is a goal, so that
		// libraries that write at different counts can be compared.
		total += count - countByName[write.name]
		countByName[write.name] = count
		for reported < total {
			reported++
			r.reachGoal(fmt.Sprintf("%d events are counted", reported))
		}
	})
}

// describeEvent returns what distinguishes an event of either API, and how often it has occurred.
func describeEvent(obj object) (content string, count int32, isEvent bool) {
	switch e := obj.(type) {
	case *corev1.Event:
		return e.InvolvedObject.Name + e.Reason + e.Message, e.Count, true
	case *eventsv1.Event:
		count = 1
		if e.Series != nil {
			count = e.Series.Count
		}
		return e.Regarding.Name + e.Reason + e.Note + e.Related.String(), count, true
	default:
		return "", 0, false
	}
}

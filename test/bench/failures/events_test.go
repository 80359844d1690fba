// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

var eventsKind = workloadKind{
	length: 13 * time.Minute, objects: []int{1}, timeouts: []time.Duration{0, 0, 2, 30},
	classes: []class{anyRequest},
	draw: func(d dice) workload {
		return recordedEvents{Core: d.oneIn(3), Bursts: some(d, 1, 3, func() burst {
			return burst{
				At: d.when(), Count: 1 + d.IntN(pick(d, 3, 12, 50)), Gap: time.Millisecond + d.upTo(0, 1, 5),
				Varies: some(d, 0, 3, func() string { return pick(d, "note", "note", "version", "object", "related", "reason") }),
			}
		})}
	},
}

// recordedEvents wants its events stored, and their repetitions counted.
type recordedEvents struct {
	Core   bool // core/v1 instead of events.k8s.io/v1
	Bursts []burst
}

type burst struct {
	At, Gap time.Duration
	Count   int
	Varies  []string // what differs between its events
}

func (w recordedEvents) run(r *run) {
	p := r.library(r.config, false)
	core := p.GetEventRecorderFor("test")
	r.launch(p)
	for k, b := range w.Bursts {
		// Events are named after the time, so no two may have the same.
		r.at(b.At+time.Duration(k)*time.Microsecond, func() {
			for i := 0; i < b.Count && sleep(r.ctx, b.Gap); i++ {
				value := func(field string) string {
					if slices.Contains(b.Varies, field) {
						return fmt.Sprint(field, 100*k+i)
					}
					return field
				}
				regarding := typed.object(value("object"))
				regarding.SetResourceVersion(value("version"))
				var related runtime.Object
				if slices.Contains(b.Varies, "related") {
					related = typed.object(value("related"))
				}
				if w.Core {
					core.Event(regarding, corev1.EventTypeNormal, value("reason"), value("note"))
				} else {
					p.recorder.Eventf(regarding, related, corev1.EventTypeNormal, value("reason"), "Test", "%s", value("note"))
				}
			}
		})
	}
	countEvents(r)
}

// countEvents reaches a goal for each number of stored events. Which event a fault hits is chance, so goals do not name them.
func countEvents(r *run) {
	distinct, counts := map[string]bool{}, map[string]int32{}
	var total, reported int32
	r.follow(func(rev revision) {
		count := int32(1)
		switch e := rev.object.(type) {
		case *corev1.Event:
			distinct[e.InvolvedObject.Name+e.Reason+e.Message], count = true, e.Count
		case *eventsv1.Event:
			distinct[e.Regarding.Name+e.Reason+e.Note+e.Related.String()] = true
			if e.Series != nil {
				count = e.Series.Count
			}
		default:
			return
		}
		r.reach(fmt.Sprint(len(distinct), " different events are stored"))
		total, counts[rev.name] = total+count-counts[rev.name], count
		for ; reported < total; reported++ {
			r.reach(fmt.Sprint(reported+1, " events are counted"))
		}
	})
}

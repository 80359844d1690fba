// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import "github.com/wherry-dev/wherry/internal/manager/debugpage"

// maxBytes limits the size of the runs that a Recorder keeps, of all objects together.
const maxBytes = 16 << 20

// limitBytes frees memory until the runs fit into maxBytes. The objects that have not run for the
// longest time are reduced to their latest run, which tells their state. Whole objects are dropped
// only if that is not enough. added is the size of the latest run. r.mu must be held.
func (r *Recorder[request]) limitBytes(added int) {
	// Adding up the objects takes long, so do it only if the limit may have been exceeded.
	r.bytesAtMost += added
	if r.bytesAtMost <= maxBytes {
		return
	}

	for {
		var total int
		var idlest *object
		for _, o := range r.objects {
			total += o.runs.bytes
			if len(o.runs.entries) > 1 && (idlest == nil || o.last.Before(idlest.last)) {
				idlest = o
			}
		}

		switch {
		case total <= maxBytes:
			r.bytesAtMost = total
			return
		case idlest != nil:
			idlest.runs.keepLatest()
		default:
			r.dropObject()
		}
	}
}

// dropObject drops the least urgent object and, among several, the one that has not run for the
// longest time. Among those that are examined for a loop, it drops the one that has run last, because
// the others are next in line, and none would ever get enough runs for a verdict.
// r.mu must be held, and there must be an object.
func (r *Recorder[request]) dropObject() {
	var key request
	var least *object
	for k, o := range r.objects {
		if least == nil || o.goesBefore(least) {
			key, least = k, o
		}
	}

	delete(r.objects, key)
	r.dropped++
	count(&r.droppedFailing, least.runs.failing)
}

func (o *object) goesBefore(other *object) bool {
	own, others := o.urgency(), other.urgency()
	switch {
	case own != others:
		return own < others
	case own == examinedObject:
		return o.last.After(other.last)
	}
	return o.last.Before(other.last)
}

// noteDeletion updates o.gone from the causes of a run. That is only a guess, because a child can
// have the name of its owner, but it merely decides which record is dropped first.
func (o *object) noteDeletion(causes []debugpage.Cause) {
	for _, c := range causes {
		if c.Object == o.name {
			o.gone = c.Event == "deleted"
		}
	}
}

// An urgency ranks the objects to keep.
type urgency int

const (
	goneObject urgency = iota
	healthyObject
	waitingObject
	examinedObject // it runs often, and may be in a loop
	failingObject
	runningObject
)

func (o *object) urgency() urgency {
	switch {
	case o.running:
		return runningObject
	case o.runs.failing:
		return failingObject
	case o.gone:
		return goneObject
	case o.window != nil:
		return examinedObject
	case o.runs.waiting:
		return waitingObject
	}
	return healthyObject
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"strings"
	"time"
)

// waiting returns what o's latest reconcile said it was waiting for, such as a missing Secret, in
// the form "Reason: message". It returns "" if o is not waiting.
//
// A deleted object never counts as waiting. If a predicate dropped its delete event, it would not
// be reconciled again, and would otherwise appear to wait forever.
func (o *Object) waiting() string {
	if n := len(o.Runs); n > 0 && !o.deleted {
		return o.Runs[n-1].Waiting
	}
	return ""
}

// waitingState returns the state to display for a waiting object, such as "waiting: SecretMissing".
// It returns "" if o is not waiting.
func (o *Object) waitingState() string {
	reason, _, isWaiting := strings.Cut(o.waiting(), ": ")
	if !isWaiting {
		return ""
	}
	return "waiting: " + plain(reason)
}

// waits returns the table of waiting objects. Waiting does not count as a problem, but it is the
// first thing that a user needs to know about an object that is not ready.
func (o *Overview) waits(now time.Time, q query) section {
	s := section{title: "Waiting", columns: []column{
		{title: "Object", width: 40}, {title: "In", width: 25}, {title: "State", width: 31},
	}}
	for _, c := range o.Controllers {
		for _, obj := range q.matching(c.Objects) {
			_, message, isWaiting := strings.Cut(obj.waiting(), ": ")
			if !isWaiting {
				continue
			}

			// Show the object as waiting even while it is being reconciled again. obj is a copy, so it is
			// safe to modify.
			obj.RunningSince = time.Time{}
			s.rows = append(s.rows, row{
				link:  q.link(Path + c.Name + "/" + obj.Name),
				notes: strings.Split(message, "\n"),
				cells: []string{plain(obj.Name), plain(c.Name), obj.state(now)},
			})
		}
	}

	s.rank(!q.Has("all"), q.with("all", "1"))
	return s
}

// summary returns the sections at the top of a page: the problems, any waiting objects, and the
// leader.
func (o *Overview) summary(now time.Time, q query, hadController bool) []section {
	sections := []section{o.problems(now, q, hadController)}
	if waits := o.waits(now, q); len(waits.rows) > 0 {
		sections = append(sections, waits)
	}
	if o.Leader != nil {
		sections = append(sections, section{facts: []string{"Leader: " + o.Leader.who() + "."}})
	}
	return sections
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"strings"
	"time"
)

// waiting returns what the latest run has left the object waiting for, or "".
func (o *Object) waiting() string {
	if n := len(o.Runs); n > 0 {
		return o.Runs[n-1].Waiting
	}
	return ""
}

// waitingState returns the reason of a wait in the form of a state, or "".
func (o *Object) waitingState() string {
	reason, _, waits := strings.Cut(o.waiting(), ": ")
	if !waits {
		return ""
	}
	return "waiting: " + plain(reason)
}

// waits lists the objects that wait. That is no problem, but it is the first thing to know about an object that is not ready.
func (o *Overview) waits(now time.Time, q query) section {
	s := section{title: "Waiting", columns: []column{{"Object", 40, ""}, {"In", 25, ""}, {"State", 31, ""}}}
	for _, c := range o.Controllers {
		for _, obj := range q.matching(c.Objects) {
			_, message, waits := strings.Cut(obj.waiting(), ": ")
			if !waits {
				continue
			}
			obj.RunningSince = time.Time{} // a poll does not end the wait
			s.rows = append(s.rows, row{
				link: escaped(Path + c.Name + "/" + obj.Name), notes: strings.Split(message, "\n"),
				cells: []string{plain(obj.Name), plain(c.Name), obj.state(now)},
			})
		}
	}
	s.rank(!q.Has("all"), q.with("all", "1"))
	return s
}

// summary returns the sections with which a page begins.
func (o *Overview) summary(now time.Time, q query) []section {
	all := []section{o.problems(now, q)}
	if waits := o.waits(now, q); len(waits.rows) > 0 {
		all = append(all, waits)
	}
	return all
}

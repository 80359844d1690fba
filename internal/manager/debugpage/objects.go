// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
)

// An order is a value of the parameter "sort".
type order string

const (
	byState   order = "state" // the default
	byName    order = "name"
	byRuns    order = "runs"
	bySlowest order = "slowest"
	byLastRun order = "last"
)

// orders describes each order to the reader.
var orders = map[order]string{
	byState:   "problems first, then by the latest event, and deleted objects last",
	byName:    "by name",
	byRuns:    "the most frequent runs first",
	bySlowest: "the slowest run first",
	byLastRun: "the latest run first",
}

func orderOf(q query) order {
	if by := order(q.Get("sort")); orders[by] != "" {
		return by
	}
	return byState
}

// objectColumns returns the columns of a list of objects. Each heading sorts the list.
func objectColumns(q query, current order) []column {
	sortable := func(title string, width int, by order) column {
		c := column{title: title, width: width, link: q.with("sort", string(by))}
		switch {
		case by == current && by == byName:
			c.sorted = "ascending"
		case by == current:
			c.sorted = "descending"
		}
		return c
	}
	return []column{
		sortable("Object", 40, byName), sortable("Runs", 15, byRuns), sortable("Slowest", 8, bySlowest),
		sortable("Last run", 9, byLastRun), sortable("State", 20, byState),
	}
}

// row shows an object in a list. Rows that rank equally stay in the order of their names.
func (o *Object) row(now time.Time, by order) row {
	r := row{cells: []string{plain(o.Name), "", "", "", o.state(now)}, problem: o.Loop != "" || o.failed() != "" || o.hangs(now)}
	if by == byState {
		r.tier = o.tier(r.problem)
	}
	if len(o.Runs) == 0 {
		return r
	}

	var slowest time.Duration
	for i := range o.Runs {
		slowest = max(slowest, o.Runs[i].Took.Duration)
	}
	runs, first := o.recentRuns()
	last := o.Runs[len(o.Runs)-1].Last
	r.cells[1] = fmt.Sprintf("%d in %s", runs, duration.HumanDuration(now.Sub(first)))
	r.cells[2] = rounded(slowest)
	r.cells[3] = duration.HumanDuration(now.Sub(last)) + " ago"

	switch by {
	case byRuns:
		// The rate is rounded, so that the order does not change all the time.
		r.rank = math.Round(10 * float64(runs) / max(now.Sub(first).Seconds(), 1))
	case bySlowest:
		r.rank = slowest.Seconds()
	case byLastRun:
		r.rank = float64(last.UnixMicro())
	case byState:
		r.rank = float64(o.lastEvent().UnixMicro())
	}
	return r
}

// deletedTier is the tier of a deleted object that needs no attention.
const deletedTier = -1

// tier ranks an object by how much attention its state needs.
func (o *Object) tier(isProblem bool) int {
	switch {
	case o.Loop != "":
		return 4
	case !o.RunningSince.IsZero():
		return 3
	case isProblem:
		return 2
	case o.waiting() != "":
		return 1
	case o.deleted:
		return deletedTier
	}
	return 0
}

// recentRuns returns the number of runs since the latest gap in the record, and when the first of
// them started. An edit that is kept from last week would hide how often the object runs now.
func (o *Object) recentRuns() (n int, first time.Time) {
	for _, run := range slices.Backward(o.Runs) {
		n, first = n+run.Count, run.Start
		if run.DroppedBefore > 0 {
			break
		}
	}
	return n, first
}

// lastEvent returns when an event last led to a run. Timers don't count, because in a controller
// that polls, they would soon bury the object that somebody has just changed. o must have runs.
func (o *Object) lastEvent() time.Time {
	isEvent := func(c Cause) bool {
		return !slices.Contains([]string{"requeue", "retry", "resync", "recheck"}, c.Event)
	}
	for _, run := range slices.Backward(o.Runs) {
		if slices.ContainsFunc(run.Causes, isEvent) {
			return run.Last
		}
	}
	return o.Runs[0].Start
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
)

// An order is a value of the parameter "sort". There, a leading minus sign reverses it.
type order string

const (
	byState   order = "state" // the default
	byName    order = "name"
	byRuns    order = "runs"
	bySlowest order = "slowest"
	byLastRun order = "last"
)

// orders describes each order to the reader.
var orders = map[order]struct{ text, reversedText string }{
	byState:   {"problems first, then by the latest event, and deleted objects last", "deleted objects first, and problems last"},
	byName:    {"by name", "by name, backwards"},
	byRuns:    {"the most runs in the last minutes first", "the fewest runs in the last minutes first"},
	bySlowest: {"the slowest run first", "the slowest run last"},
	byLastRun: {"the latest run first", "the latest run last"},
}

func orderOf(q query) (by order, reversed bool) {
	name, reversed := strings.CutPrefix(q.Get("sort"), "-")
	if _, known := orders[order(name)]; known {
		return order(name), reversed
	}
	return byState, false
}

// orderFact tells the reader how a list is sorted.
func orderFact(by order, reversed bool) string {
	fact := "Order: " + orders[by].text + "."
	if reversed {
		fact = "Order: " + orders[by].reversedText + "."
	}
	if by == byRuns {
		fact += " An object without a recent run has its total in parentheses."
	}
	return fact
}

// objectColumns returns the columns of a list of objects. Each heading sorts the list, or reverses
// it if the list is already sorted by that column.
func objectColumns(q query) []column {
	current, reversed := orderOf(q)
	sortable := func(title string, width int, by order) column {
		c := column{title: title, width: width, link: q.with("sort", string(by))}
		if by != current {
			return c
		}

		if !reversed {
			c.link = q.with("sort", "-"+string(by))
		}
		c.sorted = "descending"
		if startsAscending := by == byName; startsAscending != reversed {
			c.sorted = "ascending"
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
	last := o.Runs[len(o.Runs)-1].Last
	r.cells[1] = o.runCount(now)
	r.cells[2] = rounded(slowest)
	r.cells[3] = duration.HumanDuration(now.Sub(last)) + " ago"

	switch by {
	case byRuns:
		// Recent runs come first, because a burst of last week would hide a loop of today. The total
		// still reveals a loop that is so slow that it has no recent run.
		r.tier, r.rank = o.Recent.Runs, float64(o.Total.Runs)
	case bySlowest:
		r.rank = slowest.Seconds()
	case byLastRun:
		r.rank = float64(last.UnixMicro())
	case byState:
		r.rank = float64(o.lastEvent().UnixMicro())
	}
	return r
}

// runCount begins with the number of recent runs, by which the column is sorted. If there is none,
// the total follows in parentheses.
func (o *Object) runCount(now time.Time) string {
	text := func(c RunCount) string {
		return fmt.Sprintf("%d in %s", c.Runs, duration.HumanDuration(now.Sub(c.Since)))
	}
	if o.Recent.Runs == 0 {
		return "0 (" + text(o.Total) + ")"
	}
	return text(o.Recent)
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"reflect"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

const (
	maxRuns = 20 // entries of one object

	// reservedRuns is how many entries of each worth are never dropped for more valuable ones.
	// Without a reserve, twenty edits of last week would keep out the errors of today.
	reservedRuns = 3

	// restTime is the pause after which a change by somebody else gets a new entry, even if its run
	// was just like the previous one.
	restTime = time.Minute
)

// A worth says how much a run tells somebody who is debugging.
type worth int

const (
	echo         worth = iota // caused by a timer, the start or the controller's own writes
	news                      // caused by a status that somebody else wrote, or by another source
	relatedEdit               // somebody else created, changed or deleted a related object
	failure                   // it returned an error, other than a conflict
	childrenEdit              // it created or deleted an object
	objectEdit                // somebody else created, changed or deleted the reconciled object
	worths                    // the number of values
)

// worthOf returns the worth of a run of the named object.
func worthOf(run *debugpage.Run, object string) worth {
	w := echo
	if run.Error != "" && run.Result != "conflict" {
		w = failure
	}
	for _, write := range run.Writes {
		createsOrDeletes := write.Created || slices.Contains([]string{"create", "delete", "deletecollection"}, write.Verb)
		if createsOrDeletes && write.Error == "" && write.Kind != "Event" {
			w = childrenEdit
		}
	}
	for _, cause := range run.Causes {
		w = max(w, worthOfCause(cause, object))
	}
	return w
}

func worthOfCause(c debugpage.Cause, object string) worth {
	isChange := c.Event == "created" || c.Event == "updated" || c.Event == "deleted"
	isStatus := len(c.Fields) > 0 && !slices.ContainsFunc(c.Fields, func(path string) bool { return !inStatus(path) })

	switch {
	case isUntraceable(c):
		return news
	case !isChange || c.Own == c.Count:
		return echo
	case isStatus:
		return news
	case c.Object == object:
		return objectEdit
	}
	return relatedEdit
}

// A logEntry is one run of an object, or several in a row that were alike.
type logEntry struct {
	debugpage.Run
	worth worth
	bytes int

	// messages is a checksum of Error and Waiting without the names that the server generated for
	// refused objects, because each retry gets another name.
	messages uint32
}

// isRepeatedBy reports whether next can be counted in e.
func (e *logEntry) isRepeatedBy(next *logEntry) bool {
	isEdit := next.worth == objectEdit || next.worth == relatedEdit
	if isEdit && next.Start.Sub(e.Last) >= restTime {
		return false
	}
	return e.Result == next.Result && e.messages == next.messages && e.DroppedWrites == next.DroppedWrites &&
		reflect.DeepEqual(e.Causes, next.Causes) && reflect.DeepEqual(e.Writes, next.Writes)
}

// sizeOf estimates the memory of a run. It errs on the high side, because it counts each use of a
// shared string, such as a kind.
func sizeOf(run *debugpage.Run) int {
	const perString = 16 // its header in a slice, or the rounding of its allocation

	n := 2*int(reflect.TypeFor[logEntry]().Size()) + len(run.Result) + len(run.Error) + len(run.Waiting)
	n += cap(run.Causes) * int(reflect.TypeFor[debugpage.Cause]().Size())
	n += cap(run.Writes) * int(reflect.TypeFor[debugpage.Write]().Size())
	for _, w := range run.Writes {
		n += perString + len(w.Kind) + len(w.Object) + len(w.Error)
	}
	for i, c := range run.Causes {
		n += perString + len(c.Kind) + len(c.Object)
		if i > 0 && len(c.Fields) > 0 && len(run.Causes[i-1].Fields) > 0 && &c.Fields[0] == &run.Causes[i-1].Fields[0] {
			continue // the objects of a merged cause share their fields
		}
		for _, path := range c.Fields {
			n += 3*perString + len(path)
		}
	}
	return n
}

// A runLog holds the runs of one object that are worth the most. The latest run is always there.
type runLog struct {
	entries []logEntry // oldest first
	bytes   int

	failing, waiting bool // as of the latest run
}

// add adds a run, or counts it if the latest one was like it.
func (l *runLog) add(e logEntry) {
	l.failing, l.waiting = e.Error != "", e.Waiting != ""

	if n := len(l.entries); n > 0 && l.entries[n-1].isRepeatedBy(&e) {
		latest := &l.entries[n-1]
		latest.Count++
		latest.Last, latest.Error, latest.Waiting = e.Start, e.Error, e.Waiting
		latest.Took.Duration = max(latest.Took.Duration, e.Took.Duration)
		return
	}

	l.entries = append(l.entries, e)
	l.bytes += e.bytes
	if len(l.entries) > maxRuns {
		l.drop(l.leastWorth())
	}
}

// leastWorth returns the index of the oldest entry of the lowest worth that exceeds its reserve.
// A full log has such an entry, because the reserves add up to less than maxRuns.
func (l *runLog) leastWorth() int {
	var counts [worths]int
	for i := range l.entries {
		counts[l.entries[i].worth]++
	}
	lowest := worth(slices.IndexFunc(counts[:], func(n int) bool { return n > reservedRuns }))
	return slices.IndexFunc(l.entries, func(e logEntry) bool { return e.worth == lowest })
}

// drop removes an entry other than the latest, and notes the gap in the next one.
func (l *runLog) drop(i int) {
	e := &l.entries[i]
	l.entries[i+1].DroppedBefore += e.DroppedBefore + e.Count
	l.bytes -= e.bytes
	l.entries = slices.Delete(l.entries, i, i+1)
}

// keepLatest drops all entries but the latest.
func (l *runLog) keepLatest() {
	for len(l.entries) > 1 {
		l.drop(0)
	}
	l.entries = slices.Clone(l.entries) // frees the array
}

// list returns the runs, oldest first.
func (l *runLog) list() []debugpage.Run {
	runs := slices.Grow([]debugpage.Run(nil), len(l.entries))
	for i := range l.entries {
		runs = append(runs, l.entries[i].Run)
	}
	return runs
}

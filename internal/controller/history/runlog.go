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

// A logEntry is one run of an object, or several in a row that were alike.
type logEntry struct {
	debugpage.Run
	worth worth
	bytes int

	// messages is a checksum of Error and Waiting without the names that the server generated for
	// refused objects, because each retry gets another name.
	messages uint32

	// edits is a checksum of the edits among the causes, without the names of the objects.
	edits uint32
}

// isRepeatedBy reports whether next can be counted in e.
func (e *logEntry) isRepeatedBy(next *logEntry) bool {
	if next.worth.isEdit() && next.Start.Sub(e.Last) >= restTime {
		return false
	}
	return e.Result == next.Result && e.Reason == next.Reason && e.messages == next.messages && e.DroppedWrites == next.DroppedWrites &&
		reflect.DeepEqual(e.Causes, next.Causes) && reflect.DeepEqual(e.Writes, next.Writes)
}

// sizeOf estimates the memory of a run. It errs on the high side, because it counts each use of a
// shared string, such as a kind.
func sizeOf(run *debugpage.Run) int {
	const perString = 16 // its header in a slice, or the rounding of its allocation

	n := 2*int(reflect.TypeFor[logEntry]().Size()) + len(run.Result) + len(run.Error) + len(run.Reason) + len(run.Waiting)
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

// leastWorth returns the index of the entry to drop, which is usually the oldest one of the lowest
// worth that exceeds its reserve. A full log has such an entry, because the reserves add up to less
// than maxRuns.
func (l *runLog) leastWorth() int {
	var counts [worths]int
	for i := range l.entries {
		counts[l.entries[i].worth]++
	}
	lowest := worth(slices.IndexFunc(counts[:], func(n int) bool { return n > reservedRuns }))

	// Programs edit the same fields of each child, as a network plugin annotates each pod. Edits that
	// recur therefore go before a person's single edit, however old that is.
	if lowest == relatedEdit {
		for i := range l.entries {
			if l.entries[i].worth == relatedEdit && l.editsRecur(i) {
				return i
			}
		}
	}
	return slices.IndexFunc(l.entries, func(e logEntry) bool { return e.worth == lowest })
}

// editsRecur reports whether a later entry has the same edits as entry i.
func (l *runLog) editsRecur(i int) bool {
	return slices.ContainsFunc(l.entries[i+1:], func(later logEntry) bool { return later.edits == l.entries[i].edits })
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

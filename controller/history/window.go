// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/manager/debugpage"
)

const (
	maxEvents  = 100 // the most events, and the most writes, that are examined for one run
	maxTracked = 200 // the most objects, and the most fields, that a window keeps

	// recent is how many values of a field are remembered. It is also the number of runs after a
	// write during which somebody else's change can count as a reaction to it.
	recent = 8

	// chain is the number of consecutive unprompted runs after which the controller is considered
	// to be keeping itself busy.
	chain = 4
)

// A window collects statistics about the runs (reconciles) of one key during one period. The rules
// in loop.go use them to decide whether the key is in a loop.
//
// A run is "prompted" if it has an outside cause. The controller's own writes are not such a cause.
// Nor are "reactions", the changes that others make in response to those writes, such as the status
// update of a Deployment that the controller has just changed.
//
// A "rest" is an unprompted run that changes nothing, which suggests that the key has converged.
type window struct {
	since, ended time.Time     // when the window began, and when its latest run ended
	busy         time.Duration // the total duration of the runs
	pending      []*sighting   // the events for the next run

	runs      int // all runs; also serves as the number of the latest run
	wrote     int // runs that sent a write
	changed   int // runs whose writes changed something
	failed    int // runs that returned an error
	conflicts int // runs in which a write had a conflict
	eager     int // runs that asked to be requeued without a pause
	planned   int // successful runs that a requeue or retry started, not an event
	rests     int // runs that were rests
	reactions int // events that were reactions
	progress  int // runs in the second half of the period that moved on to a new object

	grew, deleted, replaced int // runs with these effects, as defined at addEffects

	streak    int  // the number of runs since the latest prompted one
	lastEager bool // the latest run asked to be requeued without a pause
	lastRest  int  // the number of the latest run that was a rest

	// The object of the most recent run with each effect, as defined at addEffects.
	lastCreated, lastReplaced, lastGrown target

	focus   focus
	objects map[target]*activity
	fields  map[field]*tally
}

// An activity counts what has happened to one object during a window.
type activity struct {
	writes, created, deleted     int // by the controller
	othersCreated, othersDeleted int // by anybody else

	// The numbers of the latest runs in which the controller created, changed and deleted the
	// object. Status changes do not count.
	createdIn, changedIn, deletedIn int

	by string // another controller of this process that has written the object
}

// A field identifies a field of one object or, if the name is empty, of all objects of a kind.
type field struct {
	target
	path string
}

// tally counts the changes of a field.
type tally struct {
	own, others writer // the changes by the controller, and those by anybody else
	foreign     int    // changes by others that no write of the controller has led to
	chained     int    // changes that are not foreign and follow at least chain unprompted runs
	news        int    // changes to a new value that differs in more than timestamps or order
	timeOnly    int    // changes of timestamps alone
	reordered   int    // changes of the order alone
	shared      int    // changes to a value that the opposite writer has recently written too
	counter     bool   // the field may record progress (see value.counter)
	by          string // another controller of this process that has changed the field
}

// A writer counts the changes that one side, the controller or everybody else, makes to a field.
type writer struct {
	changes int
	repeats int            // changes back to one of this writer's recent values
	sums    [recent]uint32 // a ring buffer with the checksums of those values
}

func newWindow(now time.Time) *window {
	return &window{since: now, ended: now, objects: map[target]*activity{}, fields: map[field]*tally{}}
}

// entry returns m[key], creating it if necessary. If m is full, the new value is not stored, so
// updates to it are discarded.
func entry[K comparable, V any](m map[K]*V, key K) *V {
	v := m[key]
	if v == nil {
		v = new(V)
		if len(m) < maxTracked {
			m[key] = v
		}
	}
	return v
}

// count increments *n if condition is true.
func count(n *int, condition bool) {
	if condition {
		*n++
	}
}

// add counts a run that has ended.
func (w *window) add(r *Run, now time.Time) {
	// A timer prompts the run, unless the previous run asked for no pause. So does any cause that
	// cannot be traced to a write. addEvent judges the remaining causes.
	causes := r.record.Causes
	byTimer := slices.ContainsFunc(causes, planned)
	afterPause := byTimer && !w.lastEager
	prompted := len(causes) == 0 || afterPause || slices.ContainsFunc(causes, isUntraceable)

	w.runs, w.busy, w.ended, w.lastEager = w.runs+1, w.busy+r.record.Took.Duration, now, r.eager
	for _, e := range r.events {
		prompted = w.addEvent(e, r.controller) || prompted
	}

	w.streak++
	if prompted {
		w.streak = 0
	}
	rest := !prompted && len(r.effects) == 0 && !r.conflict
	if rest {
		w.lastRest = w.runs
	}

	count(&w.rests, rest)
	count(&w.wrote, len(r.record.Writes) > 0)
	count(&w.changed, len(r.effects) > 0)
	count(&w.failed, r.record.Error != "")
	count(&w.conflicts, r.conflict)
	count(&w.eager, r.eager)
	count(&w.planned, byTimer && r.record.Error == "")

	w.addEffects(r)
	w.checkSearch()
}

// isUntraceable reports whether c is a kind of cause that cannot be traced to a write.
func isUntraceable(c debugpage.Cause) bool {
	return slices.Contains([]string{"source", "channel", kindChanged, recheck}, c.Event)
}

// addEvent counts an event that controller has received, and reports whether it prompts the run.
func (w *window) addEvent(e *sighting, controller string) (prompts bool) {
	author, o := authorOf(e.id), entry(w.objects, e.target)
	own := author.controller == controller
	if author.controller != "" {
		w.focus.add(e.target)
	}

	// The change is foreign unless this controller made it, or woke the controller that did.
	foreign := !own && !slices.Contains(author.wokenBy, controller)
	if !own {
		count(&o.othersCreated, e.event == priorityqueue.Created)
		count(&o.othersDeleted, e.event == priorityqueue.Deleted)
		o.by = cmp.Or(author.controller, o.by)
	}

	for _, v := range e.values {
		t := entry(w.fields, field{e.target, v.path})
		t.add(v, own)
		count(&t.foreign, foreign)
		count(&t.chained, !foreign && w.streak >= chain)
		if !own {
			t.by = cmp.Or(author.controller, t.by)
		} else if e.part == mainPart && t.internal() {
			o.changedIn = w.runs
		}
	}

	// If an outside client has changed only timestamps, count that for the whole kind too, so that
	// the heartbeats of many objects add up.
	if author.controller == "" && len(e.values) > 0 && !slices.ContainsFunc(e.values, func(v value) bool { return !v.timeOnly }) {
		entry(w.fields, field{target{kind: e.kind}, e.values[0].path}).add(e.values[0], false)
	}

	reaction := foreign && w.isReaction(e, o)
	count(&w.reactions, reaction)
	return foreign && !reaction
}

// isReaction reports whether the foreign change e responds to a recent write of the controller. o
// is the activity of the changed object.
func (w *window) isReaction(e *sighting, o *activity) bool {
	isChildOrStatus := e.owned || e.part == statusPart
	if !isChildOrStatus || e.completes() {
		return false
	}

	// A creation or update counts only until the next rest, after which the controller is just
	// waiting for news. A deletion counts regardless of rests.
	cutoff := max(w.runs-recent, 0)
	recentlyWritten := max(o.changedIn, o.createdIn) > max(cutoff, w.lastRest)
	recentlyDeleted := o.deletedIn > cutoff
	return recentlyWritten || recentlyDeleted
}

// add counts a change to the value v. own says whether the controller made it.
func (t *tally) add(v value, own bool) {
	side, opposite := &t.own, &t.others
	if !own {
		side, opposite = opposite, side
	}

	repeat := side.wrote(v)
	count(&side.repeats, repeat)
	count(&t.shared, opposite.wrote(v))
	count(&t.timeOnly, v.timeOnly)
	count(&t.reordered, v.reordered)
	count(&t.news, !repeat && !v.timeOnly && !v.reordered)

	side.sums[side.changes%recent], t.counter = v.sum, v.counter
	side.changes++
}

// wrote reports whether v is one of the writer's recent values.
func (w *writer) wrote(v value) bool { return slices.Contains(w.sums[:min(w.changes, recent)], v.sum) }

// addEffects counts the writes of a run that changed something. The run counts as:
//
//   - progress if it wrote an object for the first or second time
//   - grew if the create event of one object led it to create another of the same kind
//   - deleted if it deleted any object
//   - replaced if it deleted an object that was created since the latest prompted run or rest
func (w *window) addEffects(r *Run) {
	var progress, grew, deleted, replaced bool
	for _, e := range r.effects {
		namesNoObject := e.name == "" || strings.HasSuffix(e.name, "/")
		if e.deleted && e.kind == w.lastCreated.kind && namesNoObject {
			// DeleteAllOf names no object, so assume that it deleted the one created last.
			e.target = w.lastCreated
		}

		o := entry(w.objects, e.target)
		o.writes++
		w.focus.add(e.target)
		progress = progress || o.writes <= 2

		switch {
		case e.created:
			o.created, o.createdIn, w.lastCreated = o.created+1, w.runs, e.target
			if slices.ContainsFunc(r.events, func(s *sighting) bool { return s.event == priorityqueue.Created && s.kind == e.kind }) {
				grew, w.lastGrown = true, e.target
			}
		case e.deleted:
			if o.createdIn > max(w.lastRest, w.runs-w.streak) {
				replaced, w.lastReplaced = true, e.target
			}
			o.deleted, o.deletedIn, deleted = o.deleted+1, w.runs, true
		}
	}

	count(&w.progress, progress && w.ended.Sub(w.since) > period/2)
	count(&w.grew, grew)
	count(&w.deleted, deleted)
	count(&w.replaced, replaced)

	// Generated names can fill the map. Make room by dropping objects that the controller has never
	// written, or has deleted once, before the previous run.
	if len(w.objects) == maxTracked {
		maps.DeleteFunc(w.objects, func(_ target, o *activity) bool {
			deletedForGood := o.deleted == 1 && o.deletedIn < w.runs-1
			return o.writes == 0 || deletedForGood
		})
	}
}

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
	maxEvents  = 100 // events and writes of a run that are examined
	maxTracked = 200 // objects and fields in a window

	recent = 8 // values of a field that are remembered; runs in which others react to a write
	chain  = 4 // runs in a row from which on a controller keeps itself busy
)

// window counts why an object is reconciled, for a period.
//
// A run is prompted if something from outside has caused it. Own writes do not
// prompt, nor does what others do in reaction to them.
type window struct {
	since, ended time.Time
	busy         time.Duration
	pending      []*sighting // the events for the next run

	// Numbers of runs.
	runs, wrote, changed, failed, conflicts int
	eager, planned                          int // they asked for a run at once; no event caused them
	rests                                   int // they were not prompted, and changed nothing
	reactions                               int
	progress                                int // they changed a new object, in the second half of the period
	grew, deleted, replaced                 int // see addEffects
	streak                                  int // since the latest prompted run
	lastEager                               bool
	lastRest                                int
	lastCreated, lastReplaced, lastGrown    target

	focus   focus
	objects map[target]*activity
	fields  map[field]*tally
}

// activity is what has happened to an object.
type activity struct {
	writes, created, deleted        int // by the controller
	othersCreated, othersDeleted    int
	createdIn, changedIn, deletedIn int // the latest runs that did so; changes of the status do not count
	by                              string
}

// field is a field of an object. Without a name it is that of all objects of a kind.
type field struct {
	target
	path string
}

// tally counts the changes of a field.
type tally struct {
	own, others    writer
	foreign        int // changes of others that no write of the controller has led to
	chained        int // the remaining ones, in a chain of runs that were not prompted
	news, timeOnly int // news are values that are new, and not by time or order alone
	reordered      int // changes of the order alone
	shared         int // changes to a value that the other side has written too
	counter        bool
	by             string // another controller that has changed it
}

// writer is one of the sides that change a field.
type writer struct {
	changes, repeats int
	sums             [recent]uint32
}

func newWindow(now time.Time) *window {
	return &window{since: now, ended: now, objects: map[target]*activity{}, fields: map[field]*tally{}}
}

// entry returns the value of a key. If the map is full, a new one is not kept.
func entry[K comparable, V any](m map[K]*V, key K) *V {
	v := m[key]
	if v == nil {
		if v = new(V); len(m) < maxTracked {
			m[key] = v
		}
	}
	return v
}

func count(n *int, condition bool) {
	if condition {
		*n++
	}
}

// add counts a run that has ended.
func (w *window) add(r *Run, now time.Time) {
	causes := r.record.Causes
	timer := slices.ContainsFunc(causes, planned)
	prompted := len(causes) == 0 || timer && !w.lastEager ||
		slices.ContainsFunc(causes, func(c debugpage.Cause) bool {
			return slices.Contains([]string{"source", "channel", kindChanged, recheck}, c.Event)
		})
	w.runs, w.busy, w.ended, w.lastEager = w.runs+1, w.busy+r.record.Took.Duration, now, r.eager
	for _, e := range r.events {
		prompted = w.addEvent(e, r.controller) || prompted
	}

	if w.streak++; prompted {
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
	count(&w.planned, timer && r.record.Error == "")

	w.addEffects(r)
	w.checkSearch()
}

// addEvent counts an event, and reports whether it prompts.
func (w *window) addEvent(e *sighting, controller string) (prompts bool) {
	author, o := authorOf(e.id), entry(w.objects, e.target)
	own := author.controller == controller
	if author.controller != "" {
		w.focus.add(e.target)
	}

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

	// Somebody else has changed only times. Count that for the whole kind too.
	if author.controller == "" && len(e.values) > 0 && !slices.ContainsFunc(e.values, func(v value) bool { return !v.timeOnly }) {
		entry(w.fields, field{target{kind: e.kind}, e.values[0].path}).add(e.values[0], false)
	}

	// After a rest the controller waits for news of the object, unless it has deleted it.
	since := max(w.runs-recent, 0)
	reaction := foreign && (e.owned || e.part == statusPart) && !e.completes() &&
		(max(o.changedIn, o.createdIn) > max(since, w.lastRest) || o.deletedIn > since)
	count(&w.reactions, reaction)
	return foreign && !reaction
}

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

func (w *writer) wrote(v value) bool { return slices.Contains(w.sums[:min(w.changes, recent)], v.sum) }

// addEffects counts the writes of a run. It has replaced an object if it deletes
// one that was created since the last prompt or rest. It has grown if it creates one after
// the event of a new object of the same kind.
func (w *window) addEffects(r *Run) {
	var progress, grew, deleted, replaced bool
	for _, e := range r.effects {
		if e.deleted && e.kind == w.lastCreated.kind && (e.name == "" || strings.HasSuffix(e.name, "/")) {
			e.target = w.lastCreated // DeleteAllOf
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

	if len(w.objects) == maxTracked { // make room for the next generated names
		maps.DeleteFunc(w.objects, func(_ target, o *activity) bool { return o.writes == 0 || o.deleted == 1 && o.deletedIn < w.runs-1 })
	}
}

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
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

const (
	maxEvents  = 100 // the most events, and the most writes, that are examined for one run
	maxTracked = 200 // the most objects, and the most fields, that a window keeps

	// recent is the number of values remembered for each field. It is also how many runs may pass
	// after a write before someone else's change no longer counts as a reaction to it (see window).
	recent = 8

	// chain is how many runs in a row must lack an outside cause before the controller is considered
	// to be keeping itself busy.
	chain = 4
)

// A window collects the evidence for deciding whether a key is being reconciled in a loop. It
// covers one period of a few seconds, or longer if the key has to wait for a worker. The Recorder
// adds each run (reconcile) of the key to the window, and once the window is complete, the rules in
// loop.go evaluate the totals.
//
// The central question is whether the controller is responding to the outside world or keeping
// itself busy. This file uses three terms for that:
//
//   - A "reaction" is a change that someone else makes in response to one of the controller's
//     writes, such as a status update on a Deployment that the controller has just changed.
//   - A run is "prompted" if it has an outside cause. The controller's own writes and the reactions
//     to them are not outside causes.
//   - A "rest" is an unprompted run that changes nothing, which suggests that the key has
//     converged.
type window struct {
	since, ended time.Time     // when the window began, and when its latest run ended
	busy         time.Duration // the total duration of the runs
	queued       time.Duration // how long the key has waited for a worker between them
	isProlonged  bool          // that wait has let it go on after its period (see isComplete)
	pending      []*sighting   // the events for the next run

	runs int // counts all runs, which are numbered from 1, so it is also the latest run's number
	counts
	trend trend // as of the latest run

	// The objects involved in the most recent creation, replacement and growth (see addEffects).
	lastCreated, lastReplaced, lastGrown target

	focus   focus
	objects map[target]*activity
	fields  map[field]*tally
}

// counts holds the totals of a window.
type counts struct {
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
}

// A trend is the state that carries over from one run of a window to the next.
type trend struct {
	streak   int  // how many runs there have been since the latest prompted one
	lastRest int  // the number of the latest run that was a rest
	eager    bool // the run asked to be requeued without a pause
}

// An origin identifies who caused an event, from the controller's point of view.
type origin uint8

const (
	fromSelf     origin = iota // the controller made the change
	fromWoken                  // another controller of this process did, after our write woke it
	fromReaction               // somebody else did, in response to a recent write of the controller
	fromOutside                // anything else; only such an event prompts a run
)

// isForeign reports whether we lack proof that one of the controller's writes led to the change.
// Reactions count as foreign, because they are only inferred from their timing.
func (o origin) isForeign() bool { return o == fromReaction || o == fromOutside }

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

// A tally counts the changes to one field during a window, by author and by type of change.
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

// isComplete reports whether the window can be judged. If a period has too few runs for a loop, the
// time that the key has waited for a worker does not count.
func (w *window) isComplete() bool {
	length := w.ended.Sub(w.since)
	if w.runs < loopRuns {
		length -= w.queued
	}
	return length >= period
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

// add updates the window with a run that has ended. It first decides whether the run was prompted
// and whether it was a rest, and then counts the run's outcome and its writes.
func (w *window) add(r *Run, now time.Time) {
	w.runs++
	w.busy += r.record.Took.Duration
	w.isProlonged = w.ended.Sub(w.since) >= period
	w.ended = now

	// Decide whether the run was prompted. A timer counts as an outside cause, unless the previous run
	// asked to be requeued without a pause. So does any cause that cannot be traced to a write.
	previous := w.trend
	causes := r.record.Causes
	byTimer := slices.ContainsFunc(causes, planned)
	afterPause := byTimer && !previous.eager
	prompted := len(causes) == 0 || afterPause || slices.ContainsFunc(causes, isUntraceable)

	// The events arrived before this run, so they are judged by the trend up to the previous one.
	for _, e := range r.events {
		from := w.addEvent(e, r.controller, previous)
		if from == fromOutside {
			prompted = true
		}
	}

	current := trend{streak: previous.streak + 1, lastRest: previous.lastRest, eager: r.eager}
	if prompted {
		current.streak = 0
	}
	isRest := !prompted && len(r.effects) == 0 && !r.conflict
	if isRest {
		current.lastRest = w.runs
	}
	w.trend = current

	count(&w.rests, isRest)
	count(&w.wrote, len(r.record.Writes) > 0)
	count(&w.changed, len(r.effects) > 0)
	count(&w.failed, r.record.Error != "")
	count(&w.conflicts, r.conflict)
	count(&w.eager, r.eager)
	count(&w.planned, byTimer && r.record.Error == "")

	w.addEffects(r, current)
	w.makeRoom()
	w.checkSearch()
}

// isUntraceable reports whether c is a kind of cause that cannot be traced to a write.
func isUntraceable(c debugpage.Cause) bool {
	return slices.Contains([]string{"source", "channel", kindChanged, recheck}, c.Event)
}

// addEvent works out who caused the event e, updates the counts for its object and the changed
// fields, and returns its origin. controller is the name of the controller that received the event,
// and previous is the trend before the run that handled it.
func (w *window) addEvent(e *sighting, controller string, previous trend) origin {
	author := authorOf(e.id)
	if author.isEmpty && author.controller == controller && w.repeatsOthers(e) {
		author = claim{} // the real author is in another process, or has not got its response yet
	}
	o := entry(w.objects, e.target)

	var from origin
	switch {
	case author.controller == controller:
		from = fromSelf
	case slices.Contains(author.wokenBy, controller):
		from = fromWoken
	case w.isReaction(e, o, previous.lastRest):
		from = fromReaction
	default:
		from = fromOutside
	}

	count(&w.reactions, from == fromReaction)
	if from != fromSelf {
		count(&o.othersCreated, e.event == priorityqueue.Created)
		count(&o.othersDeleted, e.event == priorityqueue.Deleted)
		o.by = cmp.Or(author.controller, o.by)
	}

	for _, v := range e.values {
		t := entry(w.fields, field{e.target, v.path})
		t.add(v, from == fromSelf)
		count(&t.foreign, from.isForeign())
		count(&t.chained, !from.isForeign() && previous.streak >= chain)
		if from != fromSelf {
			t.by = cmp.Or(author.controller, t.by)
		} else if e.part == mainPart && t.internal() {
			o.changedIn = w.runs
		}
	}

	madeInProcess := author.controller != ""
	if madeInProcess {
		w.focus.add(e.target)
	} else if isHeartbeat(e) {
		// Count the change for the whole kind too, so that the heartbeats of many objects add up.
		first := e.values[0]
		wholeKind := field{target{kind: e.kind}, first.path}
		entry(w.fields, wholeKind).add(first, false)
	}
	return from
}

// repeatsOthers reports whether e sets a field to a value that somebody else has recently written.
func (w *window) repeatsOthers(e *sighting) bool {
	return slices.ContainsFunc(e.values, func(v value) bool {
		t := w.fields[field{e.target, v.path}]
		return t != nil && t.others.wrote(v)
	})
}

// isHeartbeat reports whether e has changed timestamps and nothing else.
func isHeartbeat(e *sighting) bool {
	for _, v := range e.values {
		if !v.timeOnly {
			return false
		}
	}
	return len(e.values) > 0
}

// isReaction guesses whether e, a change by someone else, is a response to one of the controller's
// writes. That is likely if the controller recently wrote the same object, and either the object
// has an owner or only its status changed.
//
// o is the activity of the changed object, and lastRest is the number of the last rest before e.
func (w *window) isReaction(e *sighting, o *activity, lastRest int) bool {
	isChildOrStatus := e.owned || e.part == statusPart
	if !isChildOrStatus || e.completes() {
		return false
	}

	// After a rest, the controller is just waiting for news, so an earlier creation or update no
	// longer explains the event. A recent deletion still does.
	cutoff := max(w.runs-recent, 0)
	recentlyWritten := max(o.changedIn, o.createdIn) > max(cutoff, lastRest)
	recentlyDeleted := o.deletedIn > cutoff
	return recentlyWritten || recentlyDeleted
}

// add records a change to the value v. own is true if the controller made it.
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

	t.counter = v.counter
	side.sums[side.changes%recent] = v.sum
	side.changes++
}

// wrote reports whether v is one of the writer's recent values.
func (w *writer) wrote(v value) bool { return slices.Contains(w.sums[:min(w.changes, recent)], v.sum) }

// addEffects records the writes of r that actually changed something. current is the trend
// including r. Depending on those writes, the run is added to these counts:
//
//   - progress, if it wrote an object for the first or second time, in the second half of the
//     period
//   - grew, if the create event of one object led it to create another of the same kind
//   - deleted, if it deleted any object
//   - replaced, if it deleted an object that was created since the latest prompted run or rest
func (w *window) addEffects(r *Run, current trend) {
	lastPromptedRun := w.runs - current.streak

	var progress, grew, deleted, replaced bool
	for _, e := range r.effects {
		obj := w.targetOf(e)
		w.focus.add(obj)
		o := entry(w.objects, obj)
		o.writes++
		if o.writes <= 2 {
			progress = true
		}

		switch {
		case e.created:
			o.created++
			o.createdIn = w.runs
			w.lastCreated = obj
			if hasCreateEvent(r.events, obj.kind) {
				grew = true
				w.lastGrown = obj
			}

		case e.deleted:
			o.deleted++
			o.deletedIn = w.runs
			deleted = true
			if o.createdIn > max(lastPromptedRun, current.lastRest) {
				replaced = true
				w.lastReplaced = obj
			}
		}
	}

	inSecondHalf := w.ended.Sub(w.since) > period/2
	count(&w.progress, progress && inSecondHalf)
	count(&w.grew, grew)
	count(&w.deleted, deleted)
	count(&w.replaced, replaced)
}

// targetOf returns the object that e changed. Since DeleteAllOf names no object, it is assumed to
// have deleted the most recently created one, provided that the kinds match.
func (w *window) targetOf(e effect) target {
	namesNoObject := e.name == "" || strings.HasSuffix(e.name, "/")
	if e.deleted && namesNoObject && e.kind == w.lastCreated.kind {
		return w.lastCreated
	}
	return e.target
}

// hasCreateEvent reports whether one of the events is the creation of an object of the given kind.
func hasCreateEvent(events []*sighting, kind string) bool {
	return slices.ContainsFunc(events, func(e *sighting) bool { return e.event == priorityqueue.Created && e.kind == kind })
}

// makeRoom shrinks w.objects if it is full, as can happen with generated names. It drops the
// objects that the controller never wrote. It also drops those that seem to be gone for good,
// because the controller deleted them just once and did so before the previous run.
func (w *window) makeRoom() {
	if len(w.objects) < maxTracked {
		return
	}

	maps.DeleteFunc(w.objects, func(_ target, o *activity) bool {
		deletedForGood := o.deleted == 1 && o.deletedIn < w.runs-1
		return o.writes == 0 || deletedForGood
	})
}

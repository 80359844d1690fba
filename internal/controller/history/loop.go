// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"
)

// When an object is in a loop.
const (
	period      = 5 * time.Second
	oftenRuns   = 5    // runs in a period from which on an object is examined
	loopRuns    = 10   // runs in a period that can be a loop
	turns       = 5    // repetitions in a period that can be a loop
	pollingRuns = 55   // planned runs in a period that can be a loop
	patience    = 1000 // runs after which work that can be progress is a loop

	noPause = 10 * time.Millisecond   // the longest RequeueAfter that is none
	maxIdle = 1500 * time.Millisecond // between two runs of a loop
)

// reason is why an object is reconciled in a loop.
type reason uint8

const (
	ownWrite reason = iota
	failedWrite
	recreated
	contested
	ignored
	requeued
	contestedObject
	ring
	growing
	unseenWrite
)

// reasons are the texts of the log and the debug page.
var reasons = [...]struct{ text, remedy string }{
	ownWrite: {"the controller changes FIELDS of OBJECT in each run, which causes the next run",
		"compare before you write, and skip the write if nothing else has changed"},
	failedWrite: {"the controller changes FIELDS of OBJECT in each run, which causes the next run",
		"compare before you write, and write an error only if it is new: a write ends the back-off of retries"},
	recreated: {"the controller deletes and creates OBJECT again and again",
		"compare only the fields that you set: the server changes and adds others"},
	contested: {"the controller and OTHER change FIELDS of OBJECT in turns",
		"let only one of them write the field"},
	ignored: {"FIELDS of OBJECT objects changes often, and the controller writes nothing",
		"filter these events with a predicate"},
	requeued: {"the reconciler asks to run again without a pause",
		"set RequeueAfter to a longer time; a number without a unit is in nanoseconds"},
	contestedObject: {"the controller and OTHER create and delete OBJECT in turns",
		"let only one of them manage the object; the garbage collector deletes it if its owner reference is wrong"},
	ring: {"the controller and OTHER wake each other: the other one changes FIELDS of OBJECT each time",
		"compare before you write, in both controllers"},
	growing: {"the controller creates another OBJECT in each run, which causes the next run",
		"give the object a fixed name, or check how you look for the existing ones"},
	unseenWrite: {"FIELDS of OBJECT changes with each run, through a client or goroutine that is not traced",
		"if the reconciler does that, compare before you write; otherwise filter these events with a predicate"},
}

// loop describes a loop. Its object is empty if there are several.
type loop struct {
	reason               reason
	kind, object, fields string
	other                string // the controller that changes the field too, if it is known
	doubtful             bool   // work with an end looks the same
	reorders             bool   // most changes of a field are only of its order
}

func (l *loop) String() string {
	other := "another client"
	if l.other != "" {
		other = "controller " + l.other
	}
	return strings.NewReplacer("FIELDS", l.fields, "OBJECT", strings.TrimSpace(l.kind+" "+l.object), "OTHER", other).Replace(reasons[l.reason].text)
}

// remedy says how to end the loop.
func (l *loop) remedy() string {
	if l.reorders {
		return "sort what you build from a Go map: only the order changes"
	}
	remedy := reasons[l.reason].remedy
	// Processes that disagree on a status, such as the agents of several nodes, are in a loop although each compares before it writes.
	if inStatus(l.fields) && l.other == "" && l.reason != ignored {
		remedy += "; if several processes write this status in turns, let each write only a part of its own"
	}
	return remedy
}

// loop returns the loop that the runs are, or nil.
func (w *window) loop() *loop {
	if w.runs < loopRuns {
		return nil
	}
	fields := w.sortedFields()
	var first *loop
	for _, l := range []*loop{w.contest(fields), w.churn(), w.echo(fields, ownWrite), w.echo(fields, ring), w.requeues(), w.noise(fields)} {
		if l != nil && !l.doubtful {
			return l
		}
		first = cmp.Or(first, l)
	}
	return first
}

// sortedFields returns the fields that have changed. Others come before the status, which often only mirrors them.
func (w *window) sortedFields() []field {
	fields := slices.Collect(maps.Keys(w.fields))
	sort.Slice(fields, func(i, j int) bool {
		a, b := fields[i], fields[j]
		return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.kind, b.kind), cmp.Compare(b.name, a.name)) < 0
	})
	return fields
}

// contest finds a field that the controller sets back again and again.
func (w *window) contest(fields []field) *loop {
	for _, f := range fields {
		t := w.fields[f]
		// If both sides seem to write the same values, there is only one writer.
		if w.often(t.own.changes) && w.often(t.others.changes) && 2*t.own.repeats >= t.own.changes && 4*t.shared < t.own.changes {
			// Values that are always new can be requests that the controller takes.
			mayBeRequests := 2*t.others.repeats < t.others.changes || w.mayBeRare(t.by)
			return &loop{reason: contested, kind: f.kind, object: f.name, fields: f.path, other: t.by, doubtful: mayBeRequests}
		}
	}
	return nil
}

// mayBeRare reports whether the changes of another writer may only seem to follow each run, because
// the key waits so long for a worker. writer is empty unless it is a controller of this process.
func (w *window) mayBeRare(writer string) bool { return w.isProlonged && writer == "" }

// churn finds objects that are created again and again.
func (w *window) churn() *loop {
	if w.often(w.replaced) {
		return &loop{reason: recreated, kind: w.lastReplaced.kind, object: w.lastReplaced.name}
	}
	for name, o := range w.objects {
		if w.often(min(o.created, o.othersDeleted)) || w.often(min(o.deleted, o.othersCreated)) {
			return &loop{reason: contestedObject, kind: name.kind, object: name.name, other: o.by, doubtful: w.mayBeRare(o.by)}
		}
	}
	if 2*w.grew >= w.runs && w.deleted == 0 {
		return &loop{reason: growing, kind: w.lastGrown.kind, doubtful: true}
	}
	return nil
}

// echo finds fields whose changes keep the controller busy, and that it has made
// itself (ownWrite) or has made another controller make (ring).
func (w *window) echo(fields []field, why reason) (l *loop) {
	restless := 20*w.rests <= w.runs
	keepsItselfBusy := restless || w.trend.streak >= 3*chain
	rarelyChanges := 4*w.changed < w.runs
	if w.progresses() || rarelyChanges || !keepsItselfBusy {
		return nil
	}
	steps := slices.ContainsFunc(fields, func(f field) bool { t := w.fields[f]; return t.counter && t.internal() && t.advances() })
	for _, f := range fields {
		t := w.fields[f]
		switch {
		case t.chained < turns || 5*t.chained < w.runs || !t.internal() || (why == ownWrite) != w.often(t.own.changes):
		case w.often(w.reactions) && (inStatus(f.path) || !w.most(t.own.changes+w.conflicts)): // these can be news that the controller follows
		case l == nil:
			l = &loop{reason: why, kind: f.kind, object: f.name, fields: f.path, other: t.by, reorders: t.reorders()}
			reportsSteps := steps && canReport(f.path)
			// In a backlog, even a few quick steps outlast a period.
			canEnd := steps || !restless || why == ring || w.isProlonged
			makesProgress := t.advances() && canEnd
			l.doubtful = reportsSteps || makesProgress
		case f.target == target{l.kind, l.object} && len(l.fields) < maxPath:
			l.fields += ", " + f.path
			l.reorders = l.reorders || t.reorders()
		}
	}
	if l != nil && why == ownWrite && w.most(w.failed) {
		l.reason, l.doubtful = failedWrite, false
	}
	return l
}

// canReport reports whether a field is in one of the places where controllers note how far they
// have come: a status, the data of a ConfigMap, or an annotation.
func canReport(path string) bool {
	return inStatus(path) || strings.HasPrefix(path, "data") || strings.HasPrefix(path, "metadata.annotations")
}

// requeues finds a reconciler that asks for runs all the time.
func (w *window) requeues() *loop {
	pollsFast := w.most(w.planned) && w.runs >= pollingRuns
	asksAllTheTime := w.most(w.eager) || pollsFast
	if w.progresses() || !asksAllTheTime {
		return nil
	}
	return &loop{reason: requeued, doubtful: !w.most(w.eager) || w.often(w.changed)}
}

// noise finds events that lead to nothing. A status that changes is no noise,
// because controllers wait for one, unless only its timestamps do.
func (w *window) noise(fields []field) *loop {
	// In a backlog, even rare events cause one run after the other.
	if w.isProlonged {
		return nil
	}
	for _, f := range fields {
		t := w.fields[f]
		total := w.fields[field{target{kind: f.kind}, f.path}]
		beats := total != nil && w.most(total.timeOnly)
		isStatusOrOwnership := inStatus(f.path) || f.path == managedFields
		canBeNoise := beats || !isStatusOrOwnership
		wakesMostRuns := t.by == "" && w.most(t.others.changes) // from outside the process
		if w.wrote > 0 || !wakesMostRuns || !canBeNoise {
			continue
		}
		if f.name != "" && 2*w.busy > w.ended.Sub(w.since) && t.others.changes <= w.runs+1 {
			return &loop{reason: unseenWrite, kind: f.kind, object: f.name, fields: f.path, doubtful: !beats}
		}
		return &loop{reason: ignored, kind: f.kind, fields: f.path, doubtful: !beats}
	}
	return nil
}

// progresses reports whether the controller works its way through objects.
func (w *window) progresses() bool { return w.progress >= 3 }

// internal reports whether nearly all changes go back to the controller. The first
// one can be from a run that was not recorded.
func (t *tally) internal() bool { return t.foreign <= 1+(t.own.changes+t.others.changes)/20 }

// reorders reports whether most changes are only of the order.
func (t *tally) reorders() bool { return 2*t.reordered > t.own.changes+t.others.changes }

// advances reports whether most changes bring a value that is new.
func (t *tally) advances() bool { return t.news >= 3 && 2*t.news > t.own.changes+t.others.changes }

// often reports whether something that happened n times can explain the runs.
func (w *window) often(n int) bool { return n >= turns && 8*n >= w.runs }

// most reports whether n is at least three quarters of the runs.
func (w *window) most(n int) bool { return 4*n >= 3*w.runs }

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/internal/writes"
)

// The limits of what a Recorder keeps in memory.
const (
	maxObjects = 500
	maxName    = 400  // length of a key
	maxCounted = 4096 // keys whose runs are counted
	maxLogged  = 100  // loops that are logged
)

// Recorder records the reconciles of one controller. Its methods are safe for
// concurrent use.
type Recorder[request comparable] struct {
	name  string
	log   logr.Logger
	loops prometheus.Counter

	all      atomic.Bool // record all runs
	followed atomic.Bool // there are objects

	mu           sync.Mutex
	objects      map[request]*object
	counts       map[request]int // runs of each key since countedSince
	countedSince time.Time
	lastBegun    time.Time // when a worker last took a key
	logged       map[loop]bool
	watchErrors  map[*debugpage.WatchError]bool
	queue        any
	workers      int
	bytesAtMost  int // an upper bound for the size of all runs; see limitBytes

	dropped, droppedFailing int // objects that had to make room, and those of them that were failing
}

// object is what is recorded of one key.
type object struct {
	name    string
	last    time.Time // when the latest run began
	running bool
	runs    runLog
	counter *runCounter // nil until runs has an entry
	late    bool        // other objects had been dropped before it was added, so it may have been one of them
	gone    bool        // the latest event about an object of this name was its deletion
	window  *window     // set while the key runs often
	loop    *loop
	suspect int // runs in a row that can be a loop

	// These describe the current run, if the debug page shows it.
	current   *Run
	goroutine writes.Goroutine
}

// New creates a Recorder. loops counts the objects that are found to be in a
// loop.
func New[request comparable](controller string, log logr.Logger, loops prometheus.Counter) *Recorder[request] {
	return &Recorder[request]{
		name: controller, log: log, loops: loops,
		objects: map[request]*object{}, counts: map[request]int{}, logged: map[loop]bool{},
		watchErrors: map[*debugpage.WatchError]bool{},
	}
}

// RecordAll makes the Recorder record all runs. It must be called before the
// controller starts.
func (r *Recorder[request]) RecordAll() { r.all.Store(true) }

// SetQueue sets the queue and the number of workers that State describes.
func (r *Recorder[request]) SetQueue(queue any, workers int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue, r.workers = queue, workers
}

// Active reports whether Follows can be true for any key.
func (r *Recorder[request]) Active() bool { return r != nil && (r.all.Load() || r.followed.Load()) }

// Follows reports whether the events of a key should be examined.
func (r *Recorder[request]) Follows(key request) bool {
	if r.all.Load() {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.objects[key] != nil
}

// Describe is called when an event adds a key to the queue. It returns the change for the debug
// page, or nil unless all runs are recorded. If the key runs often, it also keeps the event as
// evidence of a loop.
func (r *Recorder[request]) Describe(key request, e *Event) *priorityqueue.Change {
	if !r.Follows(key) || !e.identify() {
		return nil
	}

	r.examine(key, e)
	if !r.all.Load() {
		return nil
	}
	return e.Change()
}

// examine adds an event to the window of key, if there is one. The event's objects are compared
// only if all runs are recorded, or if the event can be part of a loop.
func (r *Recorder[request]) examine(key request, e *Event) {
	r.mu.Lock()
	o := r.objects[key]
	hasWindow := o != nil && o.window != nil
	hasRoom := hasWindow && len(o.window.pending) < maxEvents
	inFocus := hasWindow && o.window.compares(e.glimpsed)
	r.mu.Unlock()

	// The comparison is slow, so it runs without the lock. It also tells authorOf which part of the
	// object has changed, even if the window is full.
	compared := inFocus || r.all.Load()
	if compared {
		e.compare()
	}
	if !hasRoom {
		return
	}
	s := e.glimpsed
	if compared {
		s = e.sighting()
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if w := o.window; w != nil && !slices.ContainsFunc(w.pending, func(p *sighting) bool { return p.id == s.id }) {
		w.pending = append(w.pending, s)
	}
}

// Begin is called when a worker has taken a key. It returns nil if the run is
// not recorded. Otherwise End must be called.
func (r *Recorder[request]) Begin(taken priorityqueue.Taken[request], now time.Time) *Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isStalled(now) {
		// The objects may have been fixed while they waited, so a loop needs new evidence.
		for _, o := range r.objects {
			o.endExamination()
		}
	}
	r.lastBegun = now

	often := r.runsOften(taken.Key, now)
	o := r.objects[taken.Key]
	if o == nil {
		if !r.all.Load() && (!often || len(r.objects) >= maxObjects) {
			return nil
		}
		o = r.add(taken.Key)
	}
	o.expire(now.Add(-taken.Waited))
	if often && o.window == nil {
		o.window = newWindow(now)
	}
	o.last, o.running = now, true
	run := &Run{controller: r.name, object: o, shown: r.all.Load(), record: debugpage.Run{Start: now, Last: now, Count: 1}}
	run.causes, run.missed = taken.ShownCauses()
	if o.window != nil {
		run.events, o.window.pending = o.window.pending, nil
		o.window.queued += min(taken.Waited, now.Sub(o.window.ended))
	}
	return run
}

// NoteGoroutine records which goroutine executes run, so that the debug page can name it and the
// run's causes if the run hangs.
func (r *Recorder[request]) NoteGoroutine(run *Run, goroutine writes.Goroutine) {
	if !run.shown {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	run.object.current, run.object.goroutine = run, goroutine
}

// expire ends the examination of an object that has come to rest.
func (o *object) expire(now time.Time) {
	if o.window != nil && !o.running && now.Sub(o.window.ended) > maxIdle {
		o.endExamination()
	}
}

// endExamination drops the verdict about a loop, and the evidence for the next one.
func (o *object) endExamination() { o.window, o.loop, o.suspect = nil, nil, 0 }

// isStalled reports whether no run has begun for so long that the workers either hang or have
// nothing to do. r.mu must be held.
func (r *Recorder[request]) isStalled(now time.Time) bool {
	return now.Sub(r.lastBegun) >= debugpage.HangsAfter
}

// isLooping reports whether the loop that was found for key is still going on. That includes the
// wait for a worker, unless the key waits for its own run or for workers that hang.
// r.mu must be held.
func (r *Recorder[request]) isLooping(key request, o *object, now time.Time) bool {
	if o.loop == nil {
		return false
	}
	return now.Sub(o.last) < period || !o.running && !r.isStalled(now) && r.waitsForWorker(key)
}

// runsOften counts a run. r.mu must be held.
func (r *Recorder[request]) runsOften(key request, now time.Time) bool {
	if now.Sub(r.countedSince) >= period {
		// A key that waits for a worker has not come to rest. It runs as often as the workers allow, so
		// many objects in a loop slow each other down.
		maps.DeleteFunc(r.counts, func(other request, _ int) bool { return !r.waitsForWorker(other) })
		r.countedSince = now
		maps.DeleteFunc(r.objects, func(other request, o *object) bool {
			if o.window != nil && other != key && !r.waitsForWorker(other) { // Begin checks key itself
				o.expire(now)
			}
			return o.window == nil && !r.all.Load()
		})
		r.followed.Store(len(r.objects) > 0)
	}
	n := r.counts[key] + 1
	if n == 1 && len(r.counts) >= maxCounted {
		return false
	}
	r.counts[key] = n
	return n >= oftenRuns
}

// waitsForWorker reports whether key is ready in the queue. r.mu must be held.
func (r *Recorder[request]) waitsForWorker(key request) bool {
	queue, ok := r.queue.(interface{ IsReady(request) bool })
	return ok && queue.IsReady(key)
}

// nameOfKey returns the name under which the debug page and the log show a key.
func nameOfKey[request comparable](key request) string {
	return abridge(strings.TrimPrefix(fmt.Sprint(key), "/"), maxName)
}

// add adds an object, and drops another one if there are too many. r.mu must be held.
func (r *Recorder[request]) add(key request) *object {
	o := &object{name: nameOfKey(key), late: r.dropped > 0}
	if len(r.objects) >= maxObjects {
		r.dropObject()
	}
	r.objects[key] = o
	r.followed.Store(true)
	return o
}

// End is called when a run has ended. outcome names the row of the controller's
// table that decides what happens next.
func (r *Recorder[request]) End(run *Run, outcome string, requeueAfter time.Duration, err error) {
	now := time.Now()
	run.end(now, outcome, requeueAfter, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	o := run.object
	o.running, o.current = false, nil
	if r.all.Load() {
		o.noteDeletion(run.record.Causes)
		entry := run.entry()
		o.runs.add(entry)
		if o.counter == nil {
			o.counter = &runCounter{first: run.record.Start}
		}
		o.counter.add(now)
		r.limitBytes(entry.bytes)
	}
	if hasHung := now.Sub(o.last) >= debugpage.HangsAfter; hasHung {
		o.endExamination()
	}
	w := o.window
	if w == nil {
		return
	}
	if w.add(run, now); !w.isComplete() {
		return
	}
	found := w.loop()
	if o.suspect += w.runs; found == nil {
		o.suspect = 0
	} else if found.doubtful && o.suspect < patience && o.loop == nil {
		found = nil
	}
	if found != nil && o.loop == nil {
		r.report(o, found, float64(w.runs)/now.Sub(w.since).Seconds())
	}
	if o.loop, o.window = found, nil; w.runs >= loopRuns {
		o.window = newWindow(now)
		o.window.pending, o.window.focus = w.pending, w.focus.next()
	}
}

// report counts a loop, and logs it unless it has been logged for another
// object. r.mu must be held.
func (r *Recorder[request]) report(o *object, found *loop, perSecond float64) {
	r.loops.Inc()
	kind := *found
	kind.object, kind.doubtful = "", false
	if r.logged[kind] || len(r.logged) >= maxLogged {
		return
	}
	r.logged[kind] = true
	rate := math.Round(perSecond)
	if perSecond < 1 {
		rate = math.Round(perSecond*100) / 100
	}
	r.log.Info(testcontract.ReconcileLoop, testcontract.ObjectKey, o.name, "runsPerSecond", rate,
		testcontract.ReasonKey, found.String(), testcontract.RemedyKey, found.remedy())
}

// State returns the state of the controller, with all recorded objects.
func (r *Recorder[request]) State() debugpage.Controller {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := debugpage.Controller{Name: r.name, Workers: r.workers, Dropped: r.dropped, DroppedFailing: r.droppedFailing}
	var due map[request]time.Time
	if queue, ok := r.queue.(listableQueue[request]); ok {
		c.Ready, c.Delayed, due = queue.InspectKeys(slices.Collect(maps.Keys(r.objects)))
	}
	for failed := range r.watchErrors {
		c.WatchErrors = append(c.WatchErrors, *failed)
	}
	now := time.Now()
	for key, o := range r.objects {
		shown := debugpage.Object{Name: o.name, NextRun: due[key], Runs: o.runs.list(), MayLackRuns: o.late}
		if o.counter != nil {
			shown.Total, shown.Recent = o.counter.counts(now)
		}
		if o.running {
			shown.RunningSince, shown.Goroutine = o.last, string(o.goroutine)
		}
		if o.current != nil {
			shown.RunningCauses = o.current.describeCauses()
		}
		if r.isLooping(key, o, now) {
			shown.Loop = fmt.Sprintf("%s. Remedy: %s.", o.loop, o.loop.remedy())
		}
		c.Objects = append(c.Objects, shown)
	}
	sort.Slice(c.Objects, func(i, j int) bool { return c.Objects[i].Name < c.Objects[j].Name })
	return c
}

type contextKey struct{}

// IntoContext returns a context that contains a Recorder.
func IntoContext[request comparable](ctx context.Context, r *Recorder[request]) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// FromContext returns the Recorder in a context, or nil.
func FromContext[request comparable](ctx context.Context) *Recorder[request] {
	r, _ := ctx.Value(contextKey{}).(*Recorder[request])
	return r
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

// state is what a read shows of an object. The zero value means that it does not exist.
type state struct{ uid, version, label, n string }

func (s state) String() string {
	if s == (state{}) {
		return "does not exist"
	}
	return fmt.Sprintf("%s at version %s, l=%s n=%s", s.uid, s.version, s.label, s.n)
}

func stateOf(o client.Object, n string) state {
	return state{string(o.GetUID()), o.GetResourceVersion(), o.GetLabels()["l"], n}
}

// stateChange is a state and the resourceVersion from which on the object had it.
type stateChange struct {
	since int64
	state
}

// objectInForm identifies an object and the form in which it is read.
type objectInForm struct {
	form apiutil.Form
	key  string
}

// model records every state that the objects had on the server, and which of them a read of the tested client may still show.
type model struct {
	server   *servertest.Server
	selector labels.Selector
	version  int64
	history  map[string][]stateChange // by key
	versions []int64                  // of all changes
	written  map[string]bool          // keys that the tested client has written
	oldest   map[objectInForm]int     // index in history of the oldest state that a read may still show
}

func newModel(server *servertest.Server, selector labels.Selector) *model {
	m := &model{server: server, selector: selector, history: map[string][]stateChange{}, versions: []int64{0}, written: map[string]bool{}, oldest: map[objectInForm]int{}}
	for _, key := range allKeys {
		m.history[key] = []stateChange{{}}
	}
	return m
}

// update records what has changed on the server since the last call, and returns the version of the last change.
func (m *model) update() int64 {
	for _, c := range m.server.Changes(resource, m.version) {
		m.version = c.Version
		m.versions = append(m.versions, c.Version)
		now, changed := state{}, c.After
		if c.After != nil && m.selector.Matches(labels.Set(c.After.GetLabels())) {
			n, _, _ := unstructured.NestedString(c.After.Object, "data", "n")
			now = stateOf(c.After, n)
		}
		if changed == nil {
			changed = c.Before
		}
		key := changed.GetNamespace() + "/" + changed.GetName()
		m.history[key] = append(m.history[key], stateChange{c.Version, now})
	}
	return m.version
}

// writeReturned is called when a write of the tested client has returned. touched has the index in history of the state that
// each object had after it. Reads in any form that begin later may not show an older state.
func (m *model) writeReturned(touched map[string]int) {
	for key, i := range touched {
		m.written[key] = true
		for _, form := range allForms {
			m.forbidOlder(objectInForm{form, key}, i)
		}
	}
}

// forbidOlder forbids reads to show a state that is older than the one with index i.
func (m *model) forbidOlder(o objectInForm, i int) { m.oldest[o] = max(m.oldest[o], i) }

// allowOnlyCurrent forbids reads to show any state but the current one.
func (m *model) allowOnlyCurrent(form apiutil.Form, key string) {
	m.update()
	m.written[key] = true
	m.forbidOlder(objectInForm{form, key}, len(m.history[key])-1)
}

// oldestNow returns the oldest states that a read may show which begins now.
func (m *model) oldestNow() map[objectInForm]int { return maps.Clone(m.oldest) }

// allows returns an error if a read may not show a state. oldest is the result of oldestNow from when the read began. If the
// client has written the object, later reads may not show an older state than this one.
func (m *model) allows(form apiutil.Form, key string, got state, oldest map[objectInForm]int) error {
	m.update()
	read := objectInForm{form, key}
	for i := oldest[read]; i < len(m.history[key]); i++ {
		if visibleIn(form, m.history[key][i].state) == got {
			if m.written[key] {
				m.forbidOlder(read, i)
			}
			return nil
		}
	}
	return fmt.Errorf("%s read of %s shows %v; it may show %v", form, key, got, m.history[key][oldest[read]:])
}

// visibleIn returns the part of a state that objects in a form have.
func visibleIn(form apiutil.Form, s state) state {
	if form == apiutil.Metadata {
		s.n = ""
	}
	return s
}

// allowsList returns an error if a list of the given keys may not show these states, or if the objects never had them all at
// the same time.
func (m *model) allowsList(form apiutil.Form, covered []string, got map[string]state, oldest map[objectInForm]int) error {
	for _, key := range covered {
		if err := m.allows(form, key, got[key], oldest); err != nil {
			return fmt.Errorf("in a list: %w", err)
		}
	}
	for _, version := range m.versions {
		if !slices.ContainsFunc(covered, func(key string) bool { return visibleIn(form, m.stateAt(key, version)) != got[key] }) {
			return nil
		}
	}
	return fmt.Errorf("%s list shows %v, but the objects never had these states at the same time: %v", form, got, m.history)
}

// stateAt returns the state that an object had at a version.
func (m *model) stateAt(key string, version int64) (s state) {
	for _, p := range m.history[key] {
		if p.since <= version {
			s = p.state
		}
	}
	return s
}

// event is an event as a handler received it.
type event struct{ verb, key, uid, version string }

// recorder is an event handler that records its events.
type recorder struct {
	name  string
	delay time.Duration // of each event

	mu     sync.Mutex
	events []event
	latest map[string]event // by key
	errors []string
}

func (r *recorder) OnAdd(obj any, _ bool) { r.record(event{}, r.eventOf("add", obj)) }
func (r *recorder) OnUpdate(old, obj any) {
	r.record(r.eventOf("update", old), r.eventOf("update", obj))
}
func (r *recorder) OnDelete(obj any) {
	if last, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		obj = last.Obj
	}
	r.record(r.eventOf("delete", obj), event{})
}

func (r *recorder) record(before, now event) {
	time.Sleep(r.delay)
	r.mu.Lock()
	defer r.mu.Unlock()
	key := max(before.key, now.key)
	if latest := r.latest[key]; latest.uid != before.uid || now.uid != "" && latest.version != before.version {
		r.errors = append(r.errors, fmt.Sprintf("event from %v to %v, but the event before was %v", before, now, latest))
	}
	r.latest[key] = now
	switch {
	case before == now: // after a list, client-go reports all objects again
	case before.uid != "" && now.uid != "" && before.uid != now.uid: // client-go reports this if it missed the deletion
		r.events = append(r.events, event{"delete", key, before.uid, now.version}, event{"add", key, now.uid, now.version})
	case now.uid == "":
		r.events = append(r.events, before)
	default:
		r.events = append(r.events, now)
	}
}

func (r *recorder) eventOf(verb string, obj any) event {
	o := obj.(client.Object)
	return event{verb, o.GetNamespace() + "/" + o.GetName(), string(o.GetUID()), o.GetResourceVersion()}
}

// checkLatest checks that the latest event of each object shows its current state.
func (r *recorder) checkLatest(s *simulation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, err := range r.errors {
		s.fail("the handler of %s received an %s", r.name, err)
	}
	for _, key := range allKeys {
		now := s.model.history[key][len(s.model.history[key])-1]
		if got := r.latest[key]; got.uid != now.uid || got.version != now.version {
			s.fail("the latest event that the handler of %s received for %s is %v, but the current state is %v", r.name, key, got, now)
		}
	}
}

// checkComplete checks that the handler has received the same events as that of client-go's informer, in the same order. It
// ignores events from before the last list, which may combine several changes into one event.
func (r *recorder) checkComplete(s *simulation, plain *recorder) {
	if s.hidObjects {
		return // unreadable objects have no events; checkLatest checks that the others add up
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var want []event
	for _, e := range plain.events {
		if v, _ := strconv.ParseInt(e.version, 10, 64); v > s.relisted.Load() {
			want = append(want, e)
		}
	}
	got := r.events[max(0, len(r.events)-len(want)):]
	if !slices.EqualFunc(got, want, func(a, b event) bool {
		return a.verb == b.verb && a.key == b.key && a.uid == b.uid && (a.verb == "delete" || a.version == b.version)
	}) {
		s.fail("since version %d the handler of %s received\n%s\nand that of %s\n%s", s.relisted.Load(), r.name, lines(got), plain.name, lines(want))
	}
}

func lines(events []event) string {
	var out []string
	for _, e := range events {
		out = append(out, fmt.Sprintf("\t%s %s %s at version %s", e.verb, e.key, e.uid, e.version))
	}
	return strings.Join(out, "\n")
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxListAge is how long the result of a live read may answer other reads.
	maxListAge = time.Minute

	// maxUnorderedAge is how long the facts of a write are kept if the server's resourceVersions
	// are not numbers, as with some aggregated API servers. Nobody can tell when the store has
	// reached such a version, so the facts expire instead.
	maxUnorderedAge = 5 * time.Minute
)

// A Ledger holds the facts that the store of one informer does not reflect yet. It is safe for
// concurrent use.
type Ledger struct {
	storeVersion func() string
	count        atomic.Int32 // number of facts, readable without mu

	mu      sync.Mutex
	facts   map[string][]*Fact // by Selection.Key, so "" has the facts about sets of objects
	changed chan struct{}      // see Changed; created on demand
}

// NewLedger returns an empty ledger. storeVersion returns the resourceVersion that the store has
// reached, or "".
func NewLedger(storeVersion func() string) *Ledger {
	return &Ledger{storeVersion: storeVersion, facts: map[string][]*Fact{}}
}

// Len returns the number of facts. It is a single atomic load.
func (l *Ledger) Len() int { return int(l.count.Load()) }

// Pending returns the facts that concern a selection.
func (l *Ledger) Pending(s Selection) Pending {
	l.mu.Lock()
	defer l.mu.Unlock()

	p := Pending{selection: s}
	add := func(facts []*Fact) {
		for _, f := range facts {
			// An object whose name is unknown cannot affect a Get.
			if f.overlaps(s) && (f.Claim != MaybeCreated || s.key == "") {
				p.facts = append(p.facts, f)
			}
		}
	}

	// For a single object, only its own facts and those about sets of objects can matter.
	if s.key != "" {
		add(l.facts[s.key])
		add(l.facts[""])
		return p
	}
	for _, facts := range l.facts {
		add(facts)
	}
	return p
}

// RecordWrite records the outcome of a write. version is that of the written object, or "" if the
// response has none.
//
// The caller must have taken priorFacts from [Ledger.Pending] before it sent the write, so that
// they are certainly older than f. If f is about a single object, it replaces the prior facts about
// the same object.
func (l *Ledger) RecordWrite(f *Fact, version string, priorFacts Pending) {
	l.mu.Lock()
	defer l.mu.Unlock()

	f.writtenAt = time.Now()
	l.add(f, version)

	for _, old := range priorFacts.facts {
		if f.key != "" && old.key == f.key {
			// A waiting read may still hold the old fact. Make sure that the fact has a version, or
			// the store could never reach it.
			old.learnVersion(version)
			l.remove(old)
		}
	}
}

// RecordList records the result of a live read, so that no later read shows an older state. version
// is that of the response.
//
// The caller must have taken priorFacts from [Ledger.Pending], for the selection of the live read,
// before it sent the request. The response then reflects all of them, and replaces those whose
// objects it describes.
func (l *Ledger) RecordList(objects map[string]Object, version string, priorFacts Pending) *Fact {
	l.mu.Lock()
	defer l.mu.Unlock()

	f := &Fact{Selection: priorFacts.selection, Claim: Listed, Objects: objects}
	l.add(f, version)

	priorFacts.LearnVersion(version)
	for _, old := range priorFacts.facts {
		// Inherit the time of the latest write, so that live reads do not postpone the expiry after
		// maxUnorderedAge.
		if old.writtenAt.After(f.writtenAt) {
			f.writtenAt = old.writtenAt
		}
		if f.replaces(old) {
			old.replacedBy.Store(f)
			l.remove(old)
		}
	}

	l.wake()
	return f
}

// Lists returns the results of recent live reads that cover a selection and are not older than the
// store. While the watch is late, a read may try these as its [Snapshot], and need not ask the API
// server again.
func (l *Ledger) Lists(s Selection) []*Fact {
	l.mu.Lock()
	defer l.mu.Unlock()

	candidates, version := slices.Clone(l.facts[""]), l.storeVersion()
	if s.key != "" {
		candidates = append(candidates, l.facts[s.key]...)
	}

	return slices.DeleteFunc(candidates, func(f *Fact) bool {
		outdated := version != "" && !AtLeast(f.Version(), version)
		return f.Claim != Listed || outdated || time.Since(f.recordedAt) > maxListAge || !f.covers(s)
	})
}

// Changed returns a channel that is closed when a read that was behind should look again.
func (l *Ledger) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.changed
}

// Event removes the facts that an event has confirmed, and wakes the reads that wait. It must be
// called after the store has applied the event, with the key and the version of the event's object.
func (l *Ledger) Event(key, objectVersion string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	version := l.storeVersion()
	reached := func(f *Fact) bool { return AtLeast(version, f.Version()) }
	l.removeIf("", reached)

	// A fact is also confirmed by an event with exactly the version of its object, which works even
	// if versions cannot be ordered. The exception is a Deleting fact, whose object has the version
	// from before the deletion.
	l.removeIf(key, func(f *Fact) bool {
		obj := f.Objects[key]
		return reached(f) || f.Claim != Deleting && obj != nil && objectVersion != "" && obj.GetResourceVersion() == objectVersion
	})
	l.wake()
}

// Prune removes the facts that the store has reached, and those that have expired (see
// maxUnorderedAge). It must be called regularly, because not every fact has an event.
func (l *Ledger) Prune() {
	l.mu.Lock()
	defer l.mu.Unlock()

	version := l.storeVersion()
	for key := range l.facts {
		l.removeIf(key, func(f *Fact) bool {
			unordered := !IsNumber(version) || f.Version() != "" && !IsNumber(f.Version())
			return AtLeast(version, f.Version()) || unordered && time.Since(f.writtenAt) > maxUnorderedAge
		})
	}
	l.wake()
}

// Reset is for an API server that was restored from a backup. The facts may then describe writes
// that the server has lost, with versions that it will give out again. So Reset replaces all of
// them by one fact: anything may have changed. The store must report no version until it has been
// filled again.
func (l *Ledger) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()

	unknown := &Fact{Claim: Unknown, writtenAt: time.Now()}
	l.add(unknown, "")
	for key := range l.facts {
		l.removeIf(key, func(f *Fact) bool { return f != unknown })
	}
	l.wake()
}

// The caller of the following methods holds mu.

// add records a fact, unless the store has reached its version already.
//
// The order matters, because the writer races with the informer. The informer applies an event to
// the store, and then may skip Event if Len is 0. The writer counts the fact here, and then
// looks at the store. So at least one of them sees what the other has done, and removes the fact.
// In the opposite order, both could miss it, and the fact would stay until the next Prune.
func (l *Ledger) add(f *Fact, version string) {
	f.recordedAt = time.Now()
	f.learnVersion(version)
	l.facts[f.key] = append(l.facts[f.key], f)
	l.count.Add(1)

	if AtLeast(l.storeVersion(), version) {
		l.remove(f)
		l.wake()
	}
}

func (l *Ledger) remove(f *Fact) { l.removeIf(f.key, func(other *Fact) bool { return other == f }) }

func (l *Ledger) removeIf(key string, matches func(*Fact) bool) {
	oldLen := len(l.facts[key])
	rest := slices.DeleteFunc(l.facts[key], matches)
	if len(rest) == 0 {
		delete(l.facts, key)
	} else {
		l.facts[key] = rest
	}
	l.count.Add(int32(len(rest) - oldLen))
}

func (l *Ledger) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

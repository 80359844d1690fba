// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// An informer's store lags behind the API server, so the process can know more than the store does,
// either from the response to a write or from a live read (a read sent to the server). Each piece
// of that knowledge is a Fact, which the Ledger holds until the store has caught up. For example:
//
//  1. The store is at resourceVersion 90. A Create returns version 100, and RecordWrite adds a fact.
//  2. A Get of the new object receives that fact from Pending, and waits on Changed.
//  3. The store applies the event with version 100. ObserveEvent removes the fact, and wakes the Get.
//
// If the event is late, the Get performs a live read. RecordLiveRead then replaces the fact with
// the response, and RecentLiveReads offers the response to other reads. The Claim of a live read's
// fact is always Listed, even if it is about a single object.
//
// A waiting read holds pointers to its facts, and doesn't call Pending again. To pass news on to
// it, the ledger updates a fact in place, atomically, in two cases: to assign a version to a fact
// that had none, and to link a fact to the live read that has replaced it.

const (
	// maxLiveReadAge is how long the result of a live read may answer other reads.
	maxLiveReadAge = time.Minute

	// maxUnorderedAge is how long the facts of a write are kept if the server's resourceVersions are
	// not numbers, as with some aggregated API servers. There is no way to tell when the store has
	// reached a non-numeric version, so the facts expire instead.
	maxUnorderedAge = 5 * time.Minute
)

// A Ledger holds the facts that the store of one informer does not reflect yet. It is safe for
// concurrent use.
type Ledger struct {
	storeVersion func() string
	count        atomic.Int32 // number of facts, readable without mu

	mu          sync.Mutex
	objectFacts map[string][]*Fact // the facts about single objects, by the object's key
	setFacts    []*Fact            // the facts about sets of objects, such as a namespace
	changed     chan struct{}      // see Changed; created on demand
}

// NewLedger returns an empty ledger. storeVersion returns the resourceVersion that the store has
// reached, or NoVersion.
func NewLedger(storeVersion func() string) *Ledger {
	return &Ledger{storeVersion: storeVersion, objectFacts: map[string][]*Fact{}}
}

// Len returns the number of facts. It is a single atomic load.
func (l *Ledger) Len() int { return int(l.count.Load()) }

// Pending returns the facts that may affect the objects in s. A read must reflect those that are
// pending when it begins.
func (l *Ledger) Pending(s Selection) Pending {
	l.mu.Lock()
	defer l.mu.Unlock()

	p := Pending{selection: s}
	if s.IsSingle() {
		p.addRelevant(l.objectFacts[s.key])
	} else {
		for _, facts := range l.objectFacts {
			p.addRelevant(facts)
		}
	}
	p.addRelevant(l.setFacts)
	return p
}

// RecordWrite records the outcome of a write. version is that of the written object, or NoVersion
// if the response has none.
//
// The caller must have taken priorFacts from [Ledger.Pending] before it sent the write, so that
// they are certainly older than f. If f is about a single object, it replaces the prior facts about
// the same object.
func (l *Ledger) RecordWrite(f *Fact, version string, priorFacts Pending) {
	l.mu.Lock()
	defer l.mu.Unlock()

	f.writtenAt = time.Now()
	l.addLocked(f, version)

	for _, old := range priorFacts.facts {
		if f.IsSingle() && old.key == f.key {
			// A waiting read may still hold the old fact, so make sure that it has a version for the store
			// to reach.
			old.learnVersion(version)
			l.removeLocked(old)
		}
	}
}

// RecordLiveRead records the result of a live read, so that no later read shows an older state.
// version is that of the response.
//
// The caller must have taken priorFacts from [Ledger.Pending], for the selection of the live read,
// before it sent the request. The response then reflects all of them, and replaces those whose
// objects it describes.
func (l *Ledger) RecordLiveRead(objects map[string]Object, version string, priorFacts Pending) *Fact {
	l.mu.Lock()
	defer l.mu.Unlock()

	f := &Fact{Selection: priorFacts.selection, Claim: Listed, Objects: objects}
	l.addLocked(f, version)

	priorFacts.LearnVersion(version)
	for _, old := range priorFacts.facts {
		// Inherit the time of the latest write, so that live reads do not postpone the expiry after
		// maxUnorderedAge.
		if old.writtenAt.After(f.writtenAt) {
			f.writtenAt = old.writtenAt
		}
		if f.replaces(old) {
			old.replacedBy.Store(f)
			l.removeLocked(old)
		}
	}

	l.wakeLocked()
	return f
}

// RecentLiveReads returns the results of live reads that can answer a read of s. While the watch is
// late, a read can try these as its [Snapshot] instead of asking the API server again.
func (l *Ledger) RecentLiveReads(s Selection) []*Fact {
	l.mu.Lock()
	defer l.mu.Unlock()

	candidates := slices.Clone(l.setFacts)
	if s.IsSingle() {
		candidates = append(candidates, l.objectFacts[s.key]...)
	}

	storeVersion := l.storeVersion()
	return slices.DeleteFunc(candidates, func(f *Fact) bool { return !f.canAnswer(s, storeVersion) })
}

// canAnswer reports whether f is the result of a recent live read that covers s, and is at least as
// new as the store.
func (f *Fact) canAnswer(s Selection, storeVersion string) bool {
	isNewEnough := storeVersion == NoVersion || AtLeast(f.Version(), storeVersion)
	isRecentLiveRead := f.Claim == Listed && time.Since(f.recordedAt) <= maxLiveReadAge
	return isRecentLiveRead && isNewEnough && f.covers(s)
}

// Changed returns a channel that is closed when a read that was behind should retry.
func (l *Ledger) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.changed
}

// ObserveEvent removes the facts that an event has confirmed, and wakes the reads that wait. It
// must be called after the store has applied the event, with the key and version of its object.
func (l *Ledger) ObserveEvent(key, objectVersion string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// To keep events cheap, the facts about other single objects are left to Prune.
	storeVersion := l.storeVersion()
	l.removeSetFactsLocked(func(f *Fact) bool { return f.isReachedBy(storeVersion) })
	l.removeObjectFactsLocked(key, func(f *Fact) bool {
		return f.isReachedBy(storeVersion) || f.isConfirmedByEvent(objectVersion)
	})
	l.wakeLocked()
}

// isReachedBy reports whether a store at the given version includes the fact.
func (f *Fact) isReachedBy(storeVersion string) bool { return AtLeast(storeVersion, f.Version()) }

// isConfirmedByEvent reports whether an event has delivered exactly the object that f describes.
// Unlike isReachedBy, that works even if versions cannot be ordered.
func (f *Fact) isConfirmedByEvent(objectVersion string) bool {
	if f.Claim == Deleting {
		return false // its object has the version from before the deletion
	}
	obj := f.Objects[f.key]
	return obj != nil && objectVersion != NoVersion && obj.GetResourceVersion() == objectVersion
}

// Prune removes the facts that the store has reached, and those that have expired. It must be
// called regularly, because not every fact has an event.
func (l *Ledger) Prune() {
	l.mu.Lock()
	defer l.mu.Unlock()

	storeVersion := l.storeVersion()
	l.removeFactsLocked(func(f *Fact) bool { return f.isReachedBy(storeVersion) || f.hasExpired(storeVersion) })
	l.wakeLocked()
}

// hasExpired reports whether f is older than maxUnorderedAge, and cannot be compared with the store.
func (f *Fact) hasExpired(storeVersion string) bool {
	return !f.isComparableWith(storeVersion) && time.Since(f.writtenAt) > maxUnorderedAge
}

// isComparableWith reports whether the versions of f and the store can be ordered, now or later.
func (f *Fact) isComparableWith(storeVersion string) bool {
	if !IsNumber(storeVersion) {
		return false
	}

	// A fact without a version will get one from a later response.
	version := f.Version()
	return version == NoVersion || IsNumber(version)
}

// Reset discards all facts after the API server was restored from a backup. They may describe
// writes that the server has lost, with versions that it will reuse. In their place, Reset records
// a single fact saying that anything may have changed, so that reads stop trusting the store.
//
// The store must report no version until it has been refilled.
func (l *Ledger) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()

	// Add before removing. If Len were 0 for a moment, a concurrent read would trust the store.
	unknown := &Fact{Claim: Unknown, writtenAt: time.Now()}
	l.addLocked(unknown, NoVersion)
	l.removeFactsLocked(func(f *Fact) bool { return f != unknown })
	l.wakeLocked()
}

// addLocked records a fact, unless the store has already reached its version.
//
// It adds the fact first and checks the store second, because it races with the informer. The
// informer does the reverse: it updates the store first, and then may skip ObserveEvent if Len is
// 0. This way, at least one of them sees what the other has done, and removes the fact. If we
// checked the store first, both could miss it, and the fact would remain until the next Prune.
func (l *Ledger) addLocked(f *Fact, version string) {
	f.recordedAt = time.Now()
	f.learnVersion(version)
	if f.IsSingle() {
		l.objectFacts[f.key] = append(l.objectFacts[f.key], f)
	} else {
		l.setFacts = append(l.setFacts, f)
	}
	l.count.Add(1)

	if AtLeast(l.storeVersion(), version) {
		l.removeLocked(f)
		l.wakeLocked()
	}
}

// removeLocked removes f, if the ledger still has it.
func (l *Ledger) removeLocked(f *Fact) {
	isSame := func(other *Fact) bool { return other == f }
	if f.IsSingle() {
		l.removeObjectFactsLocked(f.key, isSame)
	} else {
		l.removeSetFactsLocked(isSame)
	}
}

// removeFactsLocked removes all facts that match.
func (l *Ledger) removeFactsLocked(matches func(*Fact) bool) {
	l.removeSetFactsLocked(matches)
	for key := range l.objectFacts {
		l.removeObjectFactsLocked(key, matches)
	}
}

// removeSetFactsLocked removes the matching facts about sets, and updates the count.
func (l *Ledger) removeSetFactsLocked(matches func(*Fact) bool) {
	before := len(l.setFacts)
	l.setFacts = slices.DeleteFunc(l.setFacts, matches)
	l.count.Add(int32(len(l.setFacts) - before))
}

// removeObjectFactsLocked removes the matching facts about one object, and updates the count.
func (l *Ledger) removeObjectFactsLocked(key string, matches func(*Fact) bool) {
	before := len(l.objectFacts[key])
	remaining := slices.DeleteFunc(l.objectFacts[key], matches)
	if len(remaining) == 0 {
		delete(l.objectFacts, key)
	} else {
		l.objectFacts[key] = remaining
	}
	l.count.Add(int32(len(remaining) - before))
}

// wakeLocked wakes the reads that wait on Changed.
func (l *Ledger) wakeLocked() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

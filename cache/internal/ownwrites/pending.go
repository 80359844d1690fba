// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A Fact is what a response has told the process about the API server, such as "at resourceVersion
// 100, the object a existed". A read must not return anything older. This file decides whether a
// snapshot, which is usually the informer's store, is good enough for one read.
//
// A snapshot that has reached a fact's version confirms the fact. An older snapshot will do too,
// unless the difference would show in the result. It can show in two ways:
//
//   - The result lacks an object that was created or updated.
//   - The result has an object that has since been updated or deleted.
//
// Both checks use Fact.agrees, which compares one object. A snapshot agrees with a fact if it has
// the object at the version that the fact names, or lacks an object that the fact says is absent.
// For an object that is being deleted, it must show the deletion: the object is gone or
// terminating.

// Pending holds the facts that concerned a selection when a read or write began. Later facts are
// not added, so a stream of writes cannot keep a read waiting.
type Pending struct {
	selection Selection
	facts     []*Fact
}

// Snapshot is a state of the server as one read sees it: the store, or the result of a live read.
// The store keeps getting events, so a later call of a method may see a newer state than an earlier
// call, but never an older one.
type Snapshot interface {
	// Version returns the resourceVersion that the snapshot has reached, or NoVersion.
	Version() string
	// Get returns the object under a key, or nil.
	Get(key string) metav1.Object
	// Read performs the read, and returns its objects by key. The snapshot also keeps the result
	// for the caller of [Pending.TryRead].
	Read() map[string]metav1.Object
	// MaySelect reports whether the read may return obj, an object of a fact. If in doubt, it
	// returns true.
	MaySelect(key string, obj Object) bool
}

// addRelevant adds those of the facts that concern p's selection.
func (p *Pending) addRelevant(facts []*Fact) {
	for _, f := range facts {
		if f.Claim == MaybeCreated && p.selection.IsSingle() {
			continue // nobody knows the name of that object, so no Get can ask for it
		}
		if f.overlaps(p.selection) {
			p.facts = append(p.facts, f)
		}
	}
}

// IsEmpty reports whether there are no facts, so that the store is good enough.
func (p Pending) IsEmpty() bool { return len(p.facts) == 0 }

// TryRead attempts the read on a snapshot, and returns the facts that block it:
//
//   - If there are none, the read has succeeded. TryRead has called [Snapshot.Read] exactly once,
//     and the caller takes the result from the snapshot, which has kept it.
//   - Otherwise the snapshot is too old. More facts than the returned ones may block the read.
func (p Pending) TryRead(s Snapshot) (behind []*Fact) {
	// The store may move on during this call. Since the version is taken first, every object that
	// is read later is at least that new.
	version := s.Version()
	unconfirmed := p.factsToCheck(version)

	// Look for missing objects first, because that needs no read.
	for _, f := range unconfirmed {
		if p.mayMissObjectOf(f, s, version) {
			behind = append(behind, f)
		}
	}
	if len(behind) > 0 {
		return behind
	}

	// An outdated object matters only if the read returns it. A large cleanup leaves thousands of
	// facts, so compare them with the result, which is usually small, instead of with the snapshot.
	result := s.Read()
	return slices.DeleteFunc(unconfirmed, func(f *Fact) bool { return f.allowsResult(result, version) })
}

// factsToCheck returns the facts that a snapshot of the given version has not reached. If a read
// from the API server has replaced a fact in the meantime, its result takes that fact's place.
func (p Pending) factsToCheck(version string) []*Fact {
	var unconfirmed []*Fact
	for _, original := range p.facts {
		current := original.unconfirmedAt(version) // original, its replacement, or nil if confirmed
		if current != nil && !isCollected(current, unconfirmed) {
			unconfirmed = append(unconfirmed, current)
		}
	}
	return unconfirmed
}

// isCollected reports whether f is in collected. A fact comes up more than once if it is the result
// of a read from the API server that has replaced several facts.
//
// There can be thousands of facts, so it avoids a search where it can. Ledger.Pending adds the
// facts about one object in a row. A repeated fact about a single object is therefore the last one.
func isCollected(f *Fact, collected []*Fact) bool {
	if len(collected) > 0 && collected[len(collected)-1] == f {
		return true
	}
	return !f.IsSingle() && slices.Contains(collected, f)
}

// mayMissObjectOf reports whether the snapshot lacks an object of f that the read may have to return.
func (p Pending) mayMissObjectOf(f *Fact, s Snapshot, version string) bool {
	if !f.IsKnown() {
		return true // the write may have done anything
	}

	if p.selection.IsSingle() {
		key := p.selection.key
		return f.Objects[key] != nil && !f.agrees(key, s.Get(key), version)
	}

	for key, obj := range f.Objects {
		differs := !f.agrees(key, s.Get(key), version)
		if differs && s.MaySelect(key, obj) {
			return true
		}
	}
	return false
}

// allowsResult reports whether every object in result agrees with f. version is that of the
// snapshot from which the result was read.
func (f *Fact) allowsResult(result map[string]metav1.Object, version string) bool {
	if f.IsSingle() {
		obj := result[f.key]
		return obj == nil || f.agrees(f.key, obj, version)
	}

	for key, obj := range result {
		if !f.agrees(key, obj, version) {
			return false
		}
	}
	return true
}

// Newest returns the newest of the given version and those of the facts. A server whose latest
// state is older has lost data.
func (p Pending) Newest(version string) string {
	for _, f := range p.facts {
		if Older(version, f.Version()) {
			version = f.Version()
		}
	}
	return version
}

// LacksVersions reports whether a fact has no version, so that the store cannot reach it.
func (p Pending) LacksVersions() bool {
	return slices.ContainsFunc(p.facts, func(f *Fact) bool { return f.Version() == NoVersion })
}

// LearnVersion gives a version to the facts that have none, such as those of deletions. The server
// must have reported the version as its latest after p was taken. Every state from that version on
// then includes the facts.
func (p Pending) LearnVersion(version string) {
	for _, f := range p.facts {
		f.learnVersion(version)
	}
}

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
// A snapshot that has reached a fact's version confirms the fact. An older snapshot is acceptable
// too, unless the difference would be visible in the result, which can happen in two ways:
//
//   - The result lacks an object that was created or updated (Check.Missing).
//   - The result has an object that has since been updated or deleted (Check.Outdated).
//
// Both checks use Fact.agrees, which compares one object. A snapshot agrees with a fact if it has
// the object at the version that the fact names, or lacks an object that the fact says is absent.
// For an object that is being deleted, it must show the deletion: the object is gone or
// terminating.

// Pending holds the facts that were relevant to a selection when a read or write began. Later facts
// are not added, so a stream of writes cannot starve a read.
type Pending struct {
	selection Selection
	facts     []*Fact
}

// Snapshot is a state of the server as one read sees it: the store, or the result of a live read.
// The store keeps receiving events, so a later method call may see a newer state than an earlier
// one, but never an older state.
type Snapshot interface {
	// Version returns the resourceVersion that the snapshot has reached, or NoVersion.
	Version() string
	// Get returns the object under a key, or nil.
	Get(key string) metav1.Object
}

// addRelevant adds the facts that affect p's selection.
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

// A Check decides whether one snapshot is new enough for one read. Use it in three steps:
//
//  1. Call Missing.
//  2. Perform the read on the snapshot.
//  3. Pass the result to Outdated.
//
// The result is valid only if neither method returns a fact. Otherwise the snapshot is too old. The
// returned facts show why, but they may not be the only ones that block the read.
type Check struct {
	selection   Selection
	snapshot    Snapshot
	version     string  // of the snapshot, when the check began
	unconfirmed []*Fact // the facts that this version has not reached
}

// Check starts checking a snapshot against the facts. It must be called before the read, because
// the store keeps changing, and only objects that are read afterwards are sure to be at least as
// new as the checked version.
func (p Pending) Check(s Snapshot) Check {
	version := s.Version()
	return Check{selection: p.selection, snapshot: s, version: version, unconfirmed: p.factsToCheck(version)}
}

// factsToCheck returns the facts that a snapshot of the given version has not reached. If a read
// from the API server has replaced a fact in the meantime, its result takes that fact's place.
func (p Pending) factsToCheck(version string) []*Fact {
	var unconfirmed []*Fact

	// One live read can replace several facts, but must be returned only once.
	seenReplacements := map[*Fact]bool{}
	for _, original := range p.facts {
		current := original.unconfirmedAt(version) // original, its replacement, or nil if confirmed
		if current == nil || seenReplacements[current] {
			continue
		}
		if current != original {
			seenReplacements[current] = true
		}
		unconfirmed = append(unconfirmed, current)
	}
	return unconfirmed
}

// Missing returns the facts about objects that the read may have to return but the snapshot lacks.
// maySelect reports whether the read may return one of a fact's objects, and must return true when
// in doubt.
func (c Check) Missing(maySelect func(key string, obj Object) bool) (behind []*Fact) {
	for _, f := range c.unconfirmed {
		if c.mayMissObjectOf(f, maySelect) {
			behind = append(behind, f)
		}
	}
	return behind
}

// mayMissObjectOf reports whether the snapshot lacks an object of f that the read may have to return.
func (c Check) mayMissObjectOf(f *Fact, maySelect func(key string, obj Object) bool) bool {
	if !f.IsKnown() {
		return true // the write may have done anything
	}

	if c.selection.IsSingle() {
		key := c.selection.key
		return f.Objects[key] != nil && !f.agrees(key, c.snapshot.Get(key), c.version)
	}

	for key, obj := range f.Objects {
		differs := !f.agrees(key, c.snapshot.Get(key), c.version)
		if differs && maySelect(key, obj) {
			return true
		}
	}
	return false
}

// Outdated returns the facts that disagree with result, which holds the read's objects by key. It
// reuses the memory of the check, so the check must not be used afterwards.
func (c Check) Outdated(result map[string]metav1.Object) (behind []*Fact) {
	// An outdated object matters only if the read returns it. A large cleanup leaves thousands of
	// facts, so compare them with the result, which is usually small, instead of with the snapshot.
	return slices.DeleteFunc(c.unconfirmed, func(f *Fact) bool { return f.allowsResult(result, c.version) })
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

// Newest returns the newest resourceVersion that the process knows of: the given one, or that of a
// fact. It helps to detect a restore from a backup, because a server whose latest state is older
// than this has lost data.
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

// LearnVersion assigns version to the facts that have none, such as those of deletions, so that the
// store can confirm them by reaching it. The caller must have requested the server's latest version
// after obtaining p. That guarantees that every state from this version on includes the facts.
func (p Pending) LearnVersion(version string) {
	for _, f := range p.facts {
		f.learnVersion(version)
	}
}

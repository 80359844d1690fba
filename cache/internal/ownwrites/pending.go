// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Pending holds the facts that concerned a selection when a read or write began.
type Pending struct {
	selection Selection
	facts     []*Fact
}

// Snapshot is a state of the server as one read sees it: the store, or the result of a live read.
// The store keeps getting events, so a later call of a method may see a newer state than an earlier
// call, but never an older one.
type Snapshot interface {
	// Version returns the resourceVersion that the snapshot has reached, or "" if that is unknown.
	Version() string
	// Get returns the object under a key, or nil.
	Get(key string) metav1.Object
	// Read performs the read, and returns its objects by key.
	Read() map[string]metav1.Object
	// MaySelect reports whether the read may return obj, an object of a fact. If in doubt, it
	// returns true.
	MaySelect(key string, obj Object) bool
}

// IsEmpty reports whether there are no facts, so that the store is good enough.
func (p Pending) IsEmpty() bool { return len(p.facts) == 0 }

// Behind returns facts that a read of the snapshot would contradict. It may stop early, and return
// only some of them. If it returns none, it has called the snapshot's Read exactly once, and the
// caller may use the result of that call.
//
// A read can be wrong in two ways, and Behind checks one after the other. The result may lack an
// object that was written. Or the result may have an object that has been changed or deleted since.
func (p Pending) Behind(s Snapshot) []*Fact {
	// The store may move on during this call. Since the version is taken first, every object that
	// is read later is at least that new.
	version := s.Version()

	// First, look for written objects that the snapshot lacks.
	var unconfirmed, behind []*Fact
	var last *Fact
	for _, f := range p.facts {
		f = f.unconfirmedAt(version)
		// Skip duplicates too: one live read often replaces many facts, but needs only one check.
		if f == nil || f == last || f.key == "" && slices.Contains(unconfirmed, f) {
			continue
		}

		unconfirmed, last = append(unconfirmed, f), f
		if !f.IsKnown() || p.lacks(s, version, f) {
			behind = append(behind, f)
		}
	}
	if len(behind) > 0 {
		return behind
	}

	// Second, look for outdated objects in the result. A deleted object matters only if the read
	// would return it. A large cleanup leaves thousands of such facts, so compare them with the
	// result, which is usually small, instead of with the store.
	found := s.Read()
	return slices.DeleteFunc(unconfirmed, func(f *Fact) bool { return !contradicts(found, version, f) })
}

// lacks reports whether the snapshot lacks an object of the fact that the read may have to return.
func (p Pending) lacks(s Snapshot, version string, f *Fact) bool {
	if key := p.selection.key; key != "" { // the read is a Get
		return f.Objects[key] != nil && !f.agrees(key, s.Get(key), version)
	}

	for key, obj := range f.Objects {
		if !f.agrees(key, s.Get(key), version) && s.MaySelect(key, obj) {
			return true
		}
	}
	return false
}

// contradicts reports whether a result has an object that was changed or deleted according to the
// fact.
func contradicts(found map[string]metav1.Object, version string, f *Fact) bool {
	if f.key != "" {
		return found[f.key] != nil && !f.agrees(f.key, found[f.key], version)
	}

	for key, obj := range found {
		if !f.agrees(key, obj, version) {
			return true
		}
	}
	return false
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
	return slices.ContainsFunc(p.facts, func(f *Fact) bool { return f.Version() == "" })
}

// LearnVersion gives a version to the facts that have none, such as those of deletions. The server
// must have reported the version as its latest after p was taken. Every state from that version on
// then includes the facts.
func (p Pending) LearnVersion(version string) {
	for _, f := range p.facts {
		f.learnVersion(version)
	}
}

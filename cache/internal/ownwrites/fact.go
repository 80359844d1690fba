// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
)

// NoVersion stands for a resourceVersion that is not known. No store ever reaches it.
const NoVersion = ""

// A Claim says how to interpret the Objects of a [Fact]: as the exact state of its selection, as
// objects that have since been deleted, or not at all.
type Claim int

const (
	// Written says that a write left exactly the fact's objects: one, or none.
	Written Claim = iota
	// Listed says that a live read found exactly the fact's objects.
	Listed
	// Deleting says that the fact's object was deleted at some point after the version in Objects.
	// It is now gone or terminating.
	Deleting
	// Unknown says that any selected object may have changed, for example because the response to a
	// write was lost.
	Unknown
	// MaybeCreated says that there may be a new object with an unknown name, because the response to a
	// Create with generateName was lost. No Get can ask for that object, so the fact affects only
	// lists.
	MaybeCreated
)

// Object is an object that a fact refers to. Only its version is compared.
type Object interface{ GetResourceVersion() string }

// A Fact is something that the process has learned about the API server, and that the informer's
// store may not show yet. It comes from the response to a write, or to a read that was sent to the
// server (a live read). For example: "at resourceVersion 100, ConfigMap a existed". Later reads
// must not return anything older.
//
// Selection identifies the objects that the fact is about. The exported fields must not change once
// the fact is recorded.
type Fact struct {
	Selection
	Claim   Claim
	Objects map[string]Object // by the store's key
	// Unclear is set if waiting for the watch may not help, because even an up-to-date store can
	// disagree with the fact. For example, another client may have recreated a deleted object. A live
	// read resolves the doubt.
	Unclear bool

	version    atomic.Pointer[string] // set once
	replacedBy atomic.Pointer[Fact]   // the result of the live read that supersedes this fact
	recordedAt time.Time              // when the fact was added to the ledger
	writtenAt  time.Time              // when the latest write that led to the fact was recorded
}

// Version returns the resourceVersion that a store must reach to be sure of including the fact, or
// "" if that is not known yet. For example, when a deletion removes the object at once, its
// response carries no version. The fact is assigned one later, from another response.
func (f *Fact) Version() string {
	if v := f.version.Load(); v != nil {
		return *v
	}
	return ""
}

// learnVersion sets the fact's version, unless it already has one.
func (f *Fact) learnVersion(version string) {
	if version != "" {
		f.version.CompareAndSwap(nil, &version)
	}
}

// Replaced reports whether a live read has taken the fact's place.
func (f *Fact) Replaced() bool { return f.replacedBy.Load() != nil }

// replaces reports whether f, the result of a live read, accounts for all objects of an older fact,
// which is then no longer needed.
func (f *Fact) replaces(old *Fact) bool {
	if !f.covers(old.Selection) {
		return false
	}

	for key := range old.Objects {
		if f.Labels != nil && f.Objects[key] == nil {
			// Keep the older fact. The live read selected by labels and did not return this object, so f
			// says only that the object doesn't match now. It may not have matched before the older write
			// either, so a store that lacks that write could still agree with f.
			return false
		}
	}
	return true
}

// IsKnown reports whether the fact describes the state of its objects, rather than only saying that
// something may have changed.
func (f *Fact) IsKnown() bool { return f.Claim != Unknown && f.Claim != MaybeCreated }

// unconfirmedAt returns nil if a snapshot (the store, or the result of a live read) at the given
// version is new enough to include f. Otherwise it returns the fact that the snapshot's objects
// must be compared with.
//
// That is usually f itself. But a live read may have replaced f while the caller was waiting, and
// may in turn have been replaced by a later one. The snapshot is new enough if it has reached any
// fact in this chain, and must otherwise agree with the last.
func (f *Fact) unconfirmedAt(version string) *Fact {
	for !AtLeast(version, f.Version()) {
		next := f.replacedBy.Load()
		if next == nil {
			return f
		}
		f = next
	}
	return nil
}

// agrees reports whether a snapshot is consistent with the fact for one key. got is the snapshot's
// object with that key, or nil if it has none. version is the version of the snapshot.
func (f *Fact) agrees(key string, got metav1.Object, version string) bool {
	want, exists := f.Objects[key]
	switch {
	case !exists:
		// The fact says that its selection has no such object. The snapshot may still have one
		// outside the selection.
		return got == nil || !f.has(got)
	case f.Claim == Deleting && got == nil:
		// The object is missing either because it was deleted, or because its creation has not
		// reached the snapshot yet. In the second case it would appear in a later read, after its
		// deletion. So the snapshot must have reached the object's last version.
		return AtLeast(version, want.GetResourceVersion())
	case got == nil:
		return false
	case f.Claim == Deleting:
		// The snapshot still contains the object, which is correct only if it shows a terminating version
		// from after the deletion.
		return Older(want.GetResourceVersion(), got.GetResourceVersion()) && Lingers(got)
	}
	return got.GetResourceVersion() != "" && got.GetResourceVersion() == want.GetResourceVersion()
}

// Lingers reports whether obj is terminating and is held back by a finalizer or a grace period.
// Without either, the server removes a deleted object before it responds, although a watch may show
// the object as terminating first.
func Lingers(obj metav1.Object) bool {
	grace := obj.GetDeletionGracePeriodSeconds()
	if obj.GetDeletionTimestamp() == nil {
		return false
	}
	hasGracePeriod := grace != nil && *grace > 0
	return len(obj.GetFinalizers()) > 0 || hasGracePeriod
}

// AtLeast reports whether both resourceVersions are numbers and version is not older than other.
func AtLeast(version, other string) bool {
	if version == "" || other == "" {
		return false // common, and the comparison would allocate an error
	}
	order, err := resourceversion.CompareResourceVersion(version, other)
	return err == nil && order >= 0
}

// Older reports whether both resourceVersions are numbers and version is older than other.
func Older(version, other string) bool { return version != other && AtLeast(other, version) }

// IsNumber reports whether a resourceVersion can be ordered. Those of some aggregated API servers
// cannot.
func IsNumber(version string) bool { return AtLeast(version, version) }

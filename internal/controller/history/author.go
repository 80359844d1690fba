// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
)

// To detect a reconcile loop, we need to know who made the change behind each watch event, which
// the event itself does not tell us. This file works it out for the controllers in this process: if
// a write's response and an event carry the same version of an object, that write may have caused
// the event. The response and the event can arrive in either order, so both are recorded in a table
// of recent versions.

// maxVersions is the number of recent changes that are remembered.
const maxVersions = 4096

// A part says whether a change or a write affects an object's status or the rest of the object.
type part uint8

const (
	anyPart    part = iota // unknown, or both parts
	statusPart             // only the status
	mainPart               // anything but the status
)

// A claim describes a controller's write as a candidate for having produced the version in its
// response. The response alone is no proof, because a no-op write returns the version that an
// earlier writer produced. version.madeBy checks whether a claim is plausible.
type claim struct {
	controller string
	wokenBy    []string // the controllers whose writes led to this one; nil if it had other causes
	sent       int64    // the value of clock when the request was sent
	part       part

	// isEmpty is set for a patch without fields. It can have produced a version only through a
	// mutating webhook, so any better explanation wins.
	isEmpty bool
}

// A version holds what is known about one change to an object.
type version struct {
	seen  int64 // the value of clock when the event arrived; 0 until then
	part  part  // the part that changed, according to the event
	claim claim // the write that is believed to have made the change
}

var (
	// clock is a logical clock that orders the events and writes of the process.
	clock atomic.Int64

	// versions maps the IDs of recent changes to their *version. All clusters can share it, because
	// a versionID contains the object's UID.
	versionsMu sync.Mutex
	versions   = lru.New(maxVersions)
)

// separator ends the object's name, which is the first component of a versionID or deletionID.
const separator = "\x00"

// versionID identifies the change that gave an object its resourceVersion.
func versionID(obj metav1.Object) string {
	return nameOf(types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}) +
		separator + string(obj.GetUID()) + "@" + obj.GetResourceVersion()
}

// deletionID identifies a deletion by name and kind, because the server returns no version for it.
func deletionID(obj target) string { return obj.name + separator + obj.kind }

// withVersion calls f with the record of the change id, creating the record if necessary. f runs
// under versionsMu, and may modify the record.
func withVersion(id string, f func(*version)) {
	versionsMu.Lock()
	defer versionsMu.Unlock()

	v, known := versions.Get(id)
	if !known {
		v = &version{}
		versions.Add(id, v)
	}
	f(v.(*version))
}

// madeBy reports whether the write c could have produced v, meaning that it was sent before the
// event arrived and targeted the part of the object that changed.
func (v *version) madeBy(c claim) bool {
	if c.controller == "" {
		return false
	}

	sentBeforeEvent := v.seen == 0 || c.sent < v.seen
	wroteChangedPart := v.part == anyPart || v.part == c.part
	return sentBeforeEvent && wroteChangedPart
}

// claimVersion tries to attribute version id to c, the write that returned it, and reports whether
// it succeeded. It fails if an earlier claim still holds or if c cannot have produced the version;
// either way, c was a no-op. The claim of an empty patch yields to that of any other write.
func claimVersion(id string, c claim) (changed bool) {
	withVersion(id, func(v *version) {
		isOpen := !v.madeBy(v.claim) || v.claim.isEmpty && !c.isEmpty
		changed = isOpen && v.madeBy(c)
		if changed {
			v.claim = c
		}
	})
	return changed
}

// authorOf returns the write that made a change, or the zero claim if no controller in this process
// made it. It adds no record, because at a start it is asked about every object.
func authorOf(id string) claim {
	versionsMu.Lock()
	defer versionsMu.Unlock()

	stored, _ := versions.Get(id)
	if v, known := stored.(*version); known && v.madeBy(v.claim) {
		return v.claim
	}
	return claim{}
}

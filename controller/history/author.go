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

const maxVersions = 4096

// part is the part of an object that a change or a write is limited to.
type part uint8

const (
	anyPart part = iota
	statusPart
	mainPart
)

// claim is a write of a controller. The version in its response need not be its
// work: a write that changes nothing returns the version of an earlier writer.
type claim struct {
	controller string
	wokenBy    []string // the controllers whose writes led to this one, if nothing else did
	sent       int64
	part       part
}

// version is what is known of a change, from its event and from responses.
type version struct {
	seen  int64 // 0 until the event has come
	part  part
	claim claim
}

var (
	clock      atomic.Int64 // orders the events and writes of the process
	versionsMu sync.Mutex
	versions   = lru.New(maxVersions) // the latest ones, by ID; the UID in it tells servers apart
)

// An ID begins with the name of the object and this separator.
const separator = "\x00"

// versionID identifies the change that gave an object its resourceVersion.
func versionID(obj metav1.Object) string {
	return nameOf(types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}) + separator + string(obj.GetUID()) + "@" + obj.GetResourceVersion()
}

// deletionID identifies a deletion: the server does not return its version.
func deletionID(obj target) string { return obj.name + separator + obj.kind }

// withVersion calls f with the record of a change, which f may modify.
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

// madeBy reports whether a write can have made the version.
func (v *version) madeBy(c claim) bool {
	return c.controller != "" && (v.seen == 0 || c.sent < v.seen) && (v.part == anyPart || v.part == c.part)
}

// claimVersion records the version in a response, and reports whether the write
// can have changed something.
func claimVersion(id string, c claim) (changed bool) {
	withVersion(id, func(v *version) {
		if changed = !v.madeBy(v.claim) && v.madeBy(c); changed {
			v.claim = c
		}
	})
	return changed
}

// authorOf returns the write that made a change. It is empty if no controller of
// this process did.
func authorOf(id string) (c claim) {
	withVersion(id, func(v *version) {
		if v.madeBy(v.claim) {
			c = v.claim
		}
	})
	return c
}

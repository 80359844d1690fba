// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/internal/tracking"
)

// TrackReads reconciles a key again when something changes that its last
// reconcile has read with the manager's client and the reconcile's context. That
// includes a Get that found nothing, and an object that enters or leaves the
// result of a List. For and Owns, with their predicates, still decide about the
// key's own object and its children.
//
// A kind in the client's DisableFor is still read from the API server, and only
// its metadata is watched. Every kind that is read needs the permissions list and
// watch: a read that cannot be watched fails. Reads with GetAPIReader, GetCache
// and the clients of other clusters are not tracked.
func (blder *TypedBuilder[request]) TrackReads() *TypedBuilder[request] {
	blder.trackReads = true
	return blder
}

// newTracker must be called after sources, which reports the errors of the projections.
func (blder *TypedBuilder[request]) newTracker(forKind schema.GroupVersionKind) *tracking.Tracker[request] {
	declared := tracking.Declared{Scheme: blder.mgr.GetScheme(), ForKind: forKind.GroupKind()}
	if blder.hasFor() {
		declared.For, _ = blder.project(blder.forInput.object, blder.forInput.projection)
	}
	for _, own := range blder.owns {
		object, _ := blder.project(own.object, own.projection)
		declared.Owns = append(declared.Owns, tracking.Owned{Object: object, EveryOwner: own.everyOwner})
	}
	for _, w := range blder.watches {
		declared.Watches = append(declared.Watches, w.object)
	}
	return tracking.New[request](blder.mgr.GetCache(), declared)
}

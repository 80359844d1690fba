// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"fmt"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/internal/tracking"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// TrackReads reconciles a key again when something changes that its last
// reconcile has read with the manager's client and the reconcile's context. That
// includes a Get that found nothing, and an object that enters or leaves the
// result of a List. For and Owns, with their predicates, still decide about the
// key's own object and its children. WithTrackedEventFilter ignores other events.
//
// Nothing is tracked for an object before its first reconcile in this process. If
// a predicate of For skips objects that are up to date, let it accept the creations
// with IsInInitialList.
//
// A kind in the client's DisableFor is still read from the API server, and only
// its metadata is watched. Every kind that is read needs the permissions list and
// watch: a read that cannot be watched fails. Reads with GetAPIReader, GetCache
// and the clients of other clusters are not tracked.
func (blder *TypedBuilder[request]) TrackReads() *TypedBuilder[request] {
	blder.trackReads = true
	return blder
}

// WithTrackedEventFilter adds a predicate for the events that TrackReads follows
// in one kind. It does not apply to For, Owns and Watches, and needs TrackReads.
//
// The predicate gets objects of the same Go type as object. Events of another type
// pass unfiltered, which is logged once. Those of a kind that the client reads from
// the API server have the type *metav1.PartialObjectMetadata, without annotations.
func (blder *TypedBuilder[request]) WithTrackedEventFilter(object client.Object, p predicate.Predicate) *TypedBuilder[request] {
	blder.trackedFilters = append(blder.trackedFilters, tracking.Filter{Object: object, Predicate: p})
	return blder
}

func (blder *TypedBuilder[request]) checkTrackedFilters() {
	if len(blder.trackedFilters) > 0 && !blder.trackReads {
		blder.addError("WithTrackedEventFilter() can only be used together with TrackReads()")
	}
	isIncomplete := func(f tracking.Filter) bool { return apiutil.IsNil(f.Object) || apiutil.IsNil(f.Predicate) }
	if slices.ContainsFunc(blder.trackedFilters, isIncomplete) {
		blder.addError("WithTrackedEventFilter() needs an object, such as &corev1.Node{}, and a predicate")
	}
}

// forPredicates returns all predicates of For. If nothing would notice that the children of a skipped object change, they log that.
func (blder *TypedBuilder[request]) forPredicates() []predicate.Predicate {
	predicates := blder.withFilters(blder.forInput.predicates)
	if !blder.trackReads {
		return predicates
	}
	logger, object := blder.mgr.GetLogger(), blder.forInput.object
	skipped := sync.OnceFunc(func() {
		logger.Info("A predicate skips existing objects at the start, so TrackReads does not know their children and references. "+
			"If the controller is responsible for them, accept creations with IsInInitialList", "for", fmt.Sprintf("%T", object))
	})
	for i, p := range predicates {
		if _, isOurs := p.(*ownstatus.Filter); !isOurs { // it skips no creation, and saves decoding as long as it is not wrapped
			predicates[i] = reportsSkips{p, skipped}
		}
	}
	return predicates
}

// reportsSkips is a predicate that calls skipped when it drops an object of the first list.
type reportsSkips struct {
	predicate.Predicate
	skipped func()
}

func (p reportsSkips) Create(e event.CreateEvent) bool {
	accepted := p.Predicate.Create(e)
	if !accepted && e.IsInInitialList {
		p.skipped()
	}
	return accepted
}

// newTracker must be called after sources, which reports the errors of the projections.
func (blder *TypedBuilder[request]) newTracker(forKind schema.GroupVersionKind) *tracking.Tracker[request] {
	declared := tracking.Declared{Scheme: blder.mgr.GetScheme(), ForKind: forKind.GroupKind(), Filters: blder.trackedFilters}
	if blder.hasFor() {
		declared.OwnStatus = blder.forInput.ownStatus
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

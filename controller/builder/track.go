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

// TrackReads reconciles a key again when something changes that its last reconcile has read with
// the manager's client and the reconcile's context. That includes a Get that found nothing, and an
// object that enters or leaves the result of a List. For and Owns, with their predicates, still
// decide about the key's own object and its children. WithTrackedEventFilter ignores other events.
//
// Read children in the form that Owns watches: typed, unstructured or metadata. Suppose that Owns
// watches only the metadata of Deployments, and you read a whole Deployment from the cache. That
// read is tracked, so the predicate of Owns does not filter its changes.
//
// Nothing is tracked for an object before its first reconcile in this process. If a predicate of
// For skips objects that are up to date, let it accept the creations with IsInInitialList.
// TrackReads does not accept those events for you, because your predicate may be there to exclude
// the objects of another operator.
//
// Once TrackReads has started to watch a kind, it keeps watching until the controller stops.
// Restart the operator to end the watch.
//
// # Reads that are not tracked
//
// A change of the object that was read starts no reconcile after these reads:
//
//   - reads with a context other than the reconcile's, such as context.TODO()
//   - reads after Reconcile has returned
//   - all reads of a reconcile whose own object does not exist
//   - reads of subresources
//   - reads with GetAPIReader, GetCache and the clients of other clusters
//   - reads with a second, uncached client, such as one that impersonates a user; if you apply
//     children with such a client, call Owns for each kind of child
//
// If you have written a NewClient function, it must pass the option Cache on to client.New. A
// NewCache function must return the result of cache.New, or a struct that embeds that result.
// TrackReads then watches the embedded cache, even if your struct gets the answers to reads from
// somewhere else.
//
// # Kinds that are not cached
//
// A kind in the client's DisableFor is still read from the API server, and only its metadata is
// watched. The client and TrackReads ignore the cache's selectors and transforms for such a kind.
// Of unstructured objects too, only the metadata is watched, unless the client caches them.
//
// TrackReads then sees only names, namespaces and labels, so it cannot evaluate a selector on any
// other field. Suppose that a reconcile lists the pods of a namespace by spec.nodeName. A change of
// any pod in that namespace starts a reconcile, even if the pod is on another node. To get fewer
// reconciles, add a label selector to the List.
//
// # Reads that fail
//
// If an object cannot be watched, its read fails, even if its kind is in DisableFor. For a kind
// that is not cached, the error begins with "TrackReads cannot watch". If you do not need a
// reconcile when the object changes, read it with GetAPIReader. Otherwise remove the cause:
//
//   - The operator may not list the kind. Every kind that is read needs the permissions list and
//     watch.
//   - The cache does not cover the namespace. Add the namespace to the cache's options.
//   - The kind is in DisableFor, and you list it across all namespaces, but the cache covers only
//     some. Remove the kind from DisableFor. With a ClusterRole, you can instead add the key
//     cache.AllNamespaces to the kind's ByObject.Namespaces.
//   - The object is in another shard. Add the kind to the shards' option Whole.
//
// A read of a kind whose CRD is not installed fails with "no matches for kind", which
// meta.IsNoMatchError recognises. When you install the CRD, the controller repeats the reconciles
// that tried to read the kind. If somebody removes a CRD while the operator runs, reads begin to
// return this error after a few seconds. If the CRD is then installed again, the operator notices
// within about a minute.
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
//
// To filter such a kind, pass a *metav1.PartialObjectMetadata in which you have set the API version
// and the kind.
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

// forPredicates returns all predicates of For. With TrackReads, they log a warning once if they
// skip an object of the initial list: that object is not reconciled, so its children and references
// are not tracked.
func (blder *TypedBuilder[request]) forPredicates() []predicate.Predicate {
	predicates := blder.withFilters(blder.forInput.predicates)
	if !blder.trackReads {
		return predicates
	}

	logger, object := blder.mgr.GetLogger(), blder.forInput.object
	onSkip := sync.OnceFunc(func() {
		logger.Info("A predicate skips existing objects at the start, so TrackReads does not know their children and references. "+
			"If the controller is responsible for them, accept creations with IsInInitialList", "for", fmt.Sprintf("%T", object))
	})

	for i, p := range predicates {
		// The own-status filter skips no creation. Wrapping it would also hide that it reads only
		// metadata, which saves the cache from decoding objects.
		if _, isOurs := p.(*ownstatus.Filter); !isOurs {
			predicates[i] = reportsSkips{p, onSkip}
		}
	}
	return predicates
}

// reportsSkips wraps a predicate, and calls onSkip when it rejects an object of the initial list.
type reportsSkips struct {
	predicate.Predicate
	onSkip func()
}

func (p reportsSkips) Create(e event.CreateEvent) bool {
	accepted := p.Predicate.Create(e)
	if !accepted && e.IsInInitialList {
		p.onSkip()
	}
	return accepted
}

// newTracker returns the tracker for TrackReads. It ignores errors from project, so it must be
// called after sources, which reports them.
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

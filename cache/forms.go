// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// A kind can be cached in several forms (typed, unstructured and metadata) and API versions. Each
// has its own watch, so one can lag behind another. Suppose that a controller watches the metadata
// of Secrets but reads typed Secrets. If an event arrived while the typed store was still behind,
// the controller would reconcile the stale Secret, and no further event would correct the result.
// To prevent that, a handler holds back each event until the other forms and versions have received
// it too.
//
// The informer that delivered the event is called the origin, and the informers of the other forms
// and versions are its peers. Handlers wait for a peer's store, but a store never waits for a
// handler, so two forms cannot deadlock.

const (
	// maxHold is the longest that an event is held back.
	maxHold = 5 * time.Second
	// maxInitialHold is the limit for a handler's initial events. It is shorter, because their
	// delay counts against CacheSyncTimeout.
	maxInitialHold = time.Second
	// holdRecheck is how often a waiting handler polls for bookmarks, failures and stopped
	// informers, none of which wake it.
	holdRecheck = 100 * time.Millisecond
)

// linkForms tells each cached form and version of groupKind which others its handlers must wait
// for. The caller must hold c.mu.
func (c *informerCache) linkForms(groupKind schema.GroupKind) {
	if c.informers.config.NewInformer != nil {
		return // a user's informer may leave out any event, so nothing waits for it
	}

	for _, k := range c.kinds {
		if k.gvk.GroupKind() == groupKind {
			others := c.otherFormsOf(k)
			k.otherForms.Store(&others)
		}
	}
}

// otherFormsOf returns the other forms and versions of k that a reconcile can read.
func (c *informerCache) otherFormsOf(k *kind) (others []*kind) {
	for _, other := range c.kinds {
		answersReads := !other.forLiveReads
		if other != k && answersReads && other.gvk.GroupKind() == k.gvk.GroupKind() {
			others = append(others, other)
		}
	}
	return others
}

// A peer is an informer of another form or version that a handler may have to wait for.
type peer struct {
	*informer
	kind *kind // the form and version to which the informer belongs
}

// hold delays the delivery of event until every peer that is expected to receive it has done so, or
// until a time limit is reached.
func (h *handler) hold(event any, isInInitialList bool) {
	if h.tracksReads {
		return // TrackReads watches the very form that was read
	}
	obj, isObject := event.(metav1.Object)
	if !isObject {
		return // a DeletedFinalStateUnknown has no resourceVersion to wait for
	}
	otherForms := h.originKind().otherForms.Load()
	if otherForms == nil {
		return
	}

	for _, k := range *otherForms {
		// A missing informer can be ignored, because it will list the latest state once it is created.
		informers, _ := k.informersFor(obj.GetNamespace())
		for _, i := range informers {
			h.waitFor(peer{informer: i, kind: k}, obj, isInInitialList)
		}
	}
}

// origin returns the informer that delivers h's events.
func (h *handler) origin() *informer { return h.from }

// originKind returns the form and version to which the origin belongs.
func (h *handler) originKind() *kind { return h.of.kind }

// waitFor blocks until p has received the event for obj or is no longer expected to. It also
// returns when the time limit is reached, when either kind stops, or when the handler is removed.
func (h *handler) waitFor(p peer, obj metav1.Object, isInInitialList bool) {
	origin := h.origin()
	for {
		// Get the channel before checking, so that we can't miss an event in between.
		nextEvent := p.consistent.NextEvent()
		if !p.expects(obj, origin) {
			return
		}

		// Update the arrival log so that its oldest entry is the arrival time of this event.
		h.arrivals.record(origin.store.Version())
		h.arrivals.dropBefore(obj.GetResourceVersion())
		waited := time.Since(h.arrivals.oldest())

		stopped := p.kind.isStopped() || h.originKind().isStopped() || isClosed(h.removed)
		switch {
		case stopped:
			return
		case isInInitialList && waited >= maxInitialHold:
			return
		case waited >= maxHold:
			p.markStuck()
			return
		}

		select {
		case <-nextEvent:
		case <-time.After(min(maxHold-waited, holdRecheck)):
		}
	}
}

// expects reports whether it is worth waiting for p: it has not received the event for obj yet, but
// probably will.
func (p peer) expects(obj metav1.Object, origin *informer) bool {
	// source.Version is the store's version, except that it is NoVersion while the store's objects
	// date from before the server was restored from a backup.
	peerVersion, eventVersion := p.source.Version(), obj.GetResourceVersion()
	if ownwrites.AtLeast(peerVersion, eventVersion) {
		return false // it has the event already
	}
	if !ownwrites.IsNumber(eventVersion) || !ownwrites.IsNumber(origin.store.Version()) {
		return false // without ordered versions, nobody could tell when to stop waiting
	}
	if p.isStuckAt(peerVersion) || p.hasLostItsWatch() {
		return false
	}

	if peerVersion == ownwrites.NoVersion {
		return true // a list is still running, and may bring the old object
	}
	hasOldObject := p.store.Get(store.KeyOf(obj)) != nil
	return hasOldObject || p.wouldSelect(obj, origin)
}

// wouldSelect reports whether p's selectors are certain to match obj, which came from origin.
func (p peer) wouldSelect(obj metav1.Object, origin *informer) bool {
	if p.scope.HasSameSelectors(&origin.scope) {
		return true
	}
	if origin.source.Status().ChangesLabels {
		return false // after the origin's transform, obj lacks the labels that the server sees
	}

	const sameAPIVersion = false // obj may have other fields than the peer's objects
	return p.scope.Visibility(obj, sameAPIVersion) == listwatch.Selected
}

// hasLostItsWatch reports whether p has stopped receiving events, because its namespace is no
// longer cached or the server rejects its requests.
func (p peer) hasLostItsWatch() bool {
	status := p.source.Status()
	if isClosed(p.left) {
		return true
	}
	return listwatch.IsRefusal(status.Err) && !status.Watching
}

// markStuck records that a handler has timed out waiting for p. No handler waits for p again until
// its resourceVersion changes, so that a broken watch doesn't delay every event by maxHold.
func (p peer) markStuck() {
	p.stuckAt.Store(new(p.source.Version()))
	p.kind.lateLog.Do(func() {
		p.log.Info("One of two informers for the same kind is far behind, so reconciles may miss changes",
			"form", p.kind.formName(), "advice", "watch and read the kind with the same Go type and API version")
	})
}

// isStuckAt reports whether p had the given version when a handler last gave up waiting for it.
func (p peer) isStuckAt(version string) bool {
	stuckAt := p.stuckAt.Load()
	return stuckAt != nil && *stuckAt == version
}

// An arrivalLog estimates when the origin's store received each event, so that the time limit can
// be measured from that moment. If it were measured from when an event leaves the handler's queue,
// the delays would add up: ten queued events could take ten times maxHold.
type arrivalLog struct {
	entries []arrival // oldest first
}

// An arrival records when a handler first saw the origin's store at a resourceVersion.
type arrival struct {
	version string
	at      time.Time
}

// record notes the current version of the origin's store.
func (l *arrivalLog) record(storeVersion string) {
	if len(l.entries) > 0 {
		previous := l.entries[len(l.entries)-1].version
		if storeVersion == previous {
			return
		}
		if ownwrites.Older(storeVersion, previous) {
			l.entries = nil // the server was restored from a backup, so start over
		}
	}
	l.entries = append(l.entries, arrival{version: storeVersion, at: time.Now()})
}

// dropBefore drops the entries from before an event, but always keeps the newest entry.
func (l *arrivalLog) dropBefore(eventVersion string) {
	for len(l.entries) > 1 && !ownwrites.AtLeast(l.entries[0].version, eventVersion) {
		l.entries = l.entries[1:]
	}
}

// oldest returns the time of the oldest entry. It must be called after record.
func (l *arrivalLog) oldest() time.Time { return l.entries[0].at }

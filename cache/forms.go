// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// A kind can be cached in several forms (typed, unstructured and metadata) and API versions, each
// with a watch of its own. A controller may receive an event from one of them, and then read
// another that is still behind. It would reconcile the old object, and never run again. To prevent
// that, a handler holds back each event until the other forms and versions have received it too.

const (
	// maxHold is the longest time for which an event is held back.
	maxHold = 5 * time.Second
	// maxInitialHold is the limit for a handler's initial events. It is shorter, because their
	// delay counts against CacheSyncTimeout.
	maxInitialHold = time.Second
	// holdRecheck is how often a waiting handler polls for bookmarks, failures and stopped
	// informers, none of which wake it.
	holdRecheck = 100 * time.Millisecond
)

// linkForms updates otherForms for each cached form and version of groupKind. Only those that
// answer reads are worth waiting for. The caller must hold mu.
func (c *informerCache) linkForms(groupKind schema.GroupKind) {
	for _, k := range c.kinds {
		if k.gvk.GroupKind() != groupKind || c.informers.config.NewInformer != nil {
			continue // a user's informer may leave out any event, so nothing waits for it
		}

		var others []*kind
		for _, other := range c.kinds {
			if other != k && !other.forLiveReads && other.gvk.GroupKind() == groupKind {
				others = append(others, other)
			}
		}
		k.otherForms.Store(&others)
	}
}

// hold blocks until the kind's other forms and versions have received event, or a time limit is
// reached. Stores never wait for handlers, so two forms cannot block each other.
func (h *handler) hold(event any, isInInitialList bool) {
	// A DeletedFinalStateUnknown is not an object, and has no resourceVersion to wait for.
	// TrackReads need not wait either, because it watches the very form that was read.
	obj, isObject := event.(metav1.Object)
	others := h.of.kind.otherForms.Load()
	if others == nil || !isObject || h.tracksReads {
		return
	}

	for _, k := range *others {
		// Ignore a missing informer. If it is created later, it lists the latest state.
		informers, _ := k.informersFor(obj.GetNamespace())
		for _, other := range informers {
			h.waitFor(k, other, obj, isInInitialList)
		}
	}
}

// waitFor waits until other, an informer of k, no longer expects the event for obj, or until the
// time limit is reached.
func (h *handler) waitFor(k *kind, other *informer, obj metav1.Object, isInInitialList bool) {
	for {
		// Take the channel before the check, so that no event in between is missed.
		nextEvent := other.consistent.NextEvent()
		if !other.expects(obj, h.from) {
			return
		}

		waited := time.Since(h.arrivalOf(obj.GetResourceVersion()))
		switch {
		case k.isStopped(), h.of.kind.isStopped(), isClosed(h.removed), isInInitialList && waited >= maxInitialHold:
			return
		case waited >= maxHold:
			// Give up, and do not wait for this informer again until it has made progress.
			other.stuckAt.Store(new(other.source.Version()))
			k.lateLog.Do(func() {
				other.log.Info("One of two informers for the same kind is far behind, so reconciles may miss changes",
					"form", k.formName(), "advice", "watch and read the kind with the same Go type and API version")
			})
			return
		}

		select {
		case <-nextEvent:
		case <-time.After(min(maxHold-waited, holdRecheck)):
		}
	}
}

// An arrival records when a handler first saw that its store had reached a resourceVersion.
type arrival struct {
	version string
	at      time.Time
}

// arrivalOf estimates when the handler's store received the event with the given version. The time
// limit counts from then, because otherwise the waits of queued events would add up.
func (h *handler) arrivalOf(version string) time.Time {
	// Record the store's current version. Start over if it has gone backwards, as it does after the
	// server was restored from a backup.
	now := arrival{h.store.Version(), time.Now()}
	if n := len(h.arrivals); n == 0 || ownwrites.Older(now.version, h.arrivals[n-1].version) {
		h.arrivals = []arrival{now}
	} else if now.version != h.arrivals[n-1].version {
		h.arrivals = append(h.arrivals, now)
	}

	// Find the first arrival that includes the event, and drop the older ones.
	for len(h.arrivals) > 1 && !ownwrites.AtLeast(h.arrivals[0].version, version) {
		h.arrivals = h.arrivals[1:]
	}
	return h.arrivals[0].at
}

// expects reports whether i has yet to receive the event for obj that origin has delivered, and is
// likely to receive it.
func (i *informer) expects(obj metav1.Object, origin *informer) bool {
	storeVersion, version := i.source.Version(), obj.GetResourceVersion()
	if ownwrites.AtLeast(storeVersion, version) || !ownwrites.IsNumber(version) || !ownwrites.IsNumber(origin.store.Version()) {
		return false
	}

	// Nothing is expected of an informer that is stuck, has lost its namespace, or is refused by
	// the server.
	status, stuckAt := i.source.Status(), i.stuckAt.Load()
	switch {
	case stuckAt != nil && *stuckAt == storeVersion, isClosed(i.left), listwatch.IsRefusal(status.Err) && !status.Watching:
		return false
	case storeVersion == "", i.store.Get(store.KeyOf(obj)) != nil:
		// The store has the old object, or may get it from a list that is still running.
		return true
	}

	// The object is new to this store, so it arrives only if it matches the informer's selectors.
	// Those cannot be evaluated on obj if the transform of origin changes labels.
	sameSelectors := fmt.Sprint(i.scope.Label, i.scope.Field, i.scope.Shard) ==
		fmt.Sprint(origin.scope.Label, origin.scope.Field, origin.scope.Shard)
	return sameSelectors || !origin.source.Status().ChangesLabels && i.scope.Visibility(obj, false) == listwatch.Selected
}

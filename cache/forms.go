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

const (
	maxHold        = 5 * time.Second
	maxInitialHold = time.Second            // initial events count against CacheSyncTimeout
	holdRecheck    = 100 * time.Millisecond // bookmarks, failures and stops wake nobody
)

// linkForms tells each form and version of a kind which others answer reads. The caller holds mu.
func (c *informerCache) linkForms(of schema.GroupKind) {
	for _, k := range c.kinds {
		if k.gvk.GroupKind() != of || c.informers.config.NewInformer != nil {
			continue // a user's informer may leave out any event, so nothing waits for it
		}
		var others []*kind
		for _, other := range c.kinds {
			if other != k && !other.forLiveReads && other.gvk.GroupKind() == of {
				others = append(others, other)
			}
		}
		k.otherForms.Store(&others)
	}
}

// hold delays an event until the kind's other forms and versions have it. Otherwise its reconcile
// could read the old object, and never run again. Stores never wait for handlers, so two forms
// cannot block each other.
func (h *handler) hold(event any, isInInitialList bool) {
	obj, isObject := event.(metav1.Object) // a deletion that only a list shows has no version
	others := h.of.kind.otherForms.Load()
	if others == nil || !isObject || h.tracksReads { // TrackReads watches the form that was read
		return
	}

	for _, k := range *others {
		informers, _ := k.informersFor(obj.GetNamespace()) // a later one lists the latest state
		for _, other := range informers {
			h.waitFor(k, other, obj, isInInitialList)
		}
	}
}

// waitFor waits while an informer of k lacks an event, up to the time limit.
func (h *handler) waitFor(k *kind, other *informer, obj metav1.Object, isInInitialList bool) {
	for next := other.consistent.NextEvent(); other.expects(obj, h.from); next = other.consistent.NextEvent() {
		waited := time.Since(h.arrivalOf(obj.GetResourceVersion()))
		switch {
		case k.isStopped(), h.of.kind.isStopped(), isClosed(h.removed), isInInitialList && waited >= maxInitialHold:
			return
		case waited >= maxHold:
			other.stuckAt.Store(new(other.source.Version()))
			k.lateLog.Do(func() {
				other.log.Info("A kind is cached in two forms or versions, and one is far behind: reconciles may miss changes",
					"form", k.formName(), "advice", "watch the kind in the form and version in which you read it")
			})
			return
		}

		select {
		case <-next:
		case <-time.After(min(maxHold-waited, holdRecheck)):
		}
	}
}

// arrival says when a handler first saw its store at a version.
type arrival struct {
	version string
	at      time.Time
}

// arrivalOf records the store's version, and returns when the store got an event. The time limit
// counts from then, because otherwise the waits of queued events would add up.
func (h *handler) arrivalOf(version string) time.Time {
	now := arrival{h.store.Version(), time.Now()}
	if n := len(h.arrivals); n == 0 || ownwrites.Older(now.version, h.arrivals[n-1].version) {
		h.arrivals = []arrival{now} // a restore makes versions go back
	} else if now.version != h.arrivals[n-1].version {
		h.arrivals = append(h.arrivals, now)
	}

	for len(h.arrivals) > 1 && !ownwrites.AtLeast(h.arrivals[0].version, version) {
		h.arrivals = h.arrivals[1:]
	}
	return h.arrivals[0].at
}

// expects reports whether the store lacks an event of another informer, and is likely to get it.
func (i *informer) expects(obj metav1.Object, from *informer) bool {
	reached, version := i.source.Version(), obj.GetResourceVersion()
	if ownwrites.AtLeast(reached, version) || !ownwrites.IsNumber(version) || !ownwrites.IsNumber(from.store.Version()) {
		return false
	}

	status, stuckAt := i.source.Status(), i.stuckAt.Load()
	switch {
	case stuckAt != nil && *stuckAt == reached, isClosed(i.left), listwatch.IsRefusal(status.Err) && !status.Watching:
		return false
	case reached == "", i.store.Get(store.KeyOf(obj)) != nil: // a running list may have the old object too
		return true
	}

	// The object is new to this store, so its selectors decide.
	alike := fmt.Sprint(i.scope.Label, i.scope.Field, i.scope.Shard) == fmt.Sprint(from.scope.Label, from.scope.Field, from.scope.Shard)
	return alike || !from.source.Status().ChangesLabels && i.scope.Visibility(obj, false) == listwatch.Selected
}

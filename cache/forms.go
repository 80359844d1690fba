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
		// A user's informer may leave out any event, so nothing waits for it.
		if k.gvk.GroupKind() != of || c.informers.config.NewInformer != nil {
			continue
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
			if isInInitialList {
				h.waitFor(k, other, obj, maxInitialHold)
			} else if !h.waitFor(k, other, obj, maxHold) {
				other.stuckAt.Store(new(other.source.Version()))
				k.lateLog.Do(func() {
					other.log.Info("A kind is cached in two forms or versions, and one is far behind: reconciles may miss changes",
						"form", k.formName(), "advice", "watch the kind in the form and version in which you read it")
				})
			}
		}
	}
}

// waitFor waits while an informer of k lacks an event. It returns false at the time limit.
func (h *handler) waitFor(k *kind, other *informer, obj metav1.Object, limit time.Duration) bool {
	for next := other.nextEvent(); !k.isStopped() && other.expects(obj, h.from); next = other.nextEvent() {
		left := limit - time.Since(h.arrivals.of(obj.GetResourceVersion(), h.store.Version()))
		if left <= 0 {
			return false
		}
		select {
		case <-next:
		case <-time.After(min(left, holdRecheck)):
		case <-h.of.kind.stopped:
			return true
		case <-h.removed:
			return true
		}
	}
	return true
}

// arrivals says when a store was first seen at each version. An event's time limit counts from
// then, because otherwise the waits of queued events would add up.
type arrivals []arrival

type arrival struct {
	version string
	at      time.Time
}

// of records the version that the store has reached, and returns when it got that of an event.
func (a *arrivals) of(event, reached string) time.Time {
	if n := len(*a); n == 0 || ownwrites.Older(reached, (*a)[n-1].version) { // as after a restore
		*a = arrivals{{reached, time.Now()}}
	} else if reached != (*a)[n-1].version {
		*a = append(*a, arrival{reached, time.Now()})
	}

	for len(*a) > 1 && !ownwrites.AtLeast((*a)[0].version, event) {
		*a = (*a)[1:]
	}
	return (*a)[0].at
}

// nextEvent returns a channel that eventReceived closes.
func (i *informer) nextEvent() <-chan struct{} {
	for {
		if c := i.awaited.Load(); c != nil {
			return *c
		}
		i.awaited.CompareAndSwap(nil, new(make(chan struct{})))
	}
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

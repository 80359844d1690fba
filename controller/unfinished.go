// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/routing"
)

// stateAfter classifies the outcome of a reconcile for the metric of unfinished objects, which
// counts the objects that are waiting, stalled or failing. known is false if the reconcile ended in
// a conflict or was cut short by a shutdown, since neither says anything about the object.
func stateAfter(o *outcome, a attempt) (state unfinished.State, known bool) {
	switch {
	case a.left: // the object's namespace is no longer watched
		return unfinished.Finished, true
	case o.resultLabel == resultConflict || o.resultLabel == resultStopped:
		return unfinished.Finished, false
	case a.err != nil && o.requeue == noRequeue:
		return unfinished.Stalled, true
	case o.isError:
		return unfinished.Failing, true
	case a.err != nil || o.requeue == requeueRateLimited:
		return unfinished.Waiting, true
	}

	// This includes RequeueAfter, which healthy objects use for a periodic check.
	return unfinished.Finished, true
}

// sweepUnfinished keeps the gauges of unfinished and looping objects up to date until the run r
// ends.
//
// An object can disappear without a final reconcile, if a predicate rejects its delete event or its
// namespace leaves the cache. It would then count as unfinished forever, so sweepUnfinished removes
// these objects once a minute.
func (c *controller[request]) sweepUnfinished(r *run[request]) {
	looping := allMetrics().looping
	looping.add(c.history)
	defer looping.remove(c.history)

	sweep := time.NewTicker(time.Minute)
	defer sweep.Stop()
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-sweep.C:
		}
		if r.unfinished.IsEmpty() {
			continue
		}

		feeds := c.reconciledFeeds(r.ctx)
		r.unfinished.Forget(func(key request, state unfinished.State) bool {
			// A failing key still counts, because it is retried even if its object is gone.
			name, hasName := embedded.Find[types.NamespacedName](key)
			return hasName && state != unfinished.Failing && isGone(name, feeds)
		})
	}
}

// AbsenceCheck implements extension.AbsenceChecker. The returned function reports whether the cache
// is certain that a reconciled object does not exist.
func (c *controller[request]) AbsenceCheck() func(types.NamespacedName) bool {
	// Looking up a kind may need a discovery request, so limit the wait.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	feeds := c.reconciledFeeds(ctx)
	return func(name types.NamespacedName) bool { return isGone(name, feeds) }
}

// isGone reports whether the named object is definitely absent from all the feeds (see
// reconciledFeeds). It returns false if there are no feeds, or if one has not listed its objects.
func isGone(name types.NamespacedName, feeds []extension.Feed) bool {
	for _, feed := range feeds {
		version, known := feed.Version(name)
		if !known || version != "" {
			return false
		}
	}
	return len(feeds) > 0
}

// reconciledFeeds returns a feed, which is a view of the cached objects of one kind, for each kind
// that the controller reconciles. If any feed is unavailable it returns nil, so that no object is
// considered gone.
func (c *controller[request]) reconciledFeeds(ctx context.Context) (feeds []extension.Feed) {
	for _, src := range c.currentSources() {
		w := routing.WatchOf(src.source)
		if w == nil || !w.Reconciled || w.Object == nil || src.cacheStopped() {
			continue
		}

		cache, ok := embedded.Find[extension.Cache](w.Cache)
		if !ok {
			return nil
		}
		feed, err := cache.FeedOf(ctx, extension.Read{Into: w.Object})
		if err != nil {
			return nil
		}
		feeds = append(feeds, feed)
	}
	return feeds
}

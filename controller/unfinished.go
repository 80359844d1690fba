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

// stateAfter returns the state in which a reconcile leaves its object, for the unfinished-objects
// metric. known is false after a conflict or a shutdown, since neither says anything about the
// object.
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

// sweepUnfinished maintains the gauges of unfinished and looping objects, and blocks until the run
// ends. Once a minute, it forgets objects that disappeared without a reconcile. That happens if a
// predicate rejects the delete event, or the namespace leaves the cache.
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

// isGone reports whether it is certain that none of the feeds has an object with this name.
func isGone(name types.NamespacedName, feeds []extension.Feed) bool {
	for _, feed := range feeds {
		version, known := feed.Version(name)
		if !known || version != "" {
			return false
		}
	}
	return len(feeds) > 0
}

// reconciledFeeds returns a feed (a view of the cache) for each kind that the controller's keys
// refer to. If any feed is unavailable it returns nil, so that no object is considered gone.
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

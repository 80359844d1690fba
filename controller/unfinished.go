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

// stateAfter returns the state of an object after an outcome. known is false if the outcome says nothing, as a conflict does.
func stateAfter(o *outcome, a attempt) (state unfinished.State, known bool) {
	switch {
	case a.left:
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
	return unfinished.Finished, true // also with RequeueAfter, which healthy objects use for a periodic check
}

// sweepUnfinished keeps the gauges of unfinished and looping objects right, until the run ends. It forgets objects that went without a
// reconcile: a predicate has dropped the deletion, or the namespace has left the cache.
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
			name, named := embedded.Find[types.NamespacedName](key)
			return named && state != unfinished.Failing && isGone(name, feeds) // a failing key is retried, even without an object
		})
	}
}

// AbsenceCheck implements extension.AbsenceChecker.
func (c *controller[request]) AbsenceCheck() func(types.NamespacedName) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second) // a kind may have to be looked up
	defer cancel()
	feeds := c.reconciledFeeds(ctx)
	return func(name types.NamespacedName) bool { return isGone(name, feeds) }
}

// isGone reports whether it is certain that none of the kinds has an object of that name.
func isGone(name types.NamespacedName, feeds []extension.Feed) bool {
	for _, feed := range feeds {
		version, known := feed.Version(name)
		if !known || version != "" {
			return false
		}
	}
	return len(feeds) > 0
}

// reconciledFeeds returns the cached kinds whose objects the requests name, or nil if one of them is out of reach.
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

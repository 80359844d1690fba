// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/routing"
)

const sourceEnded = "An EventSource has ended, the controller continues without it"

// watchPatience is how long a Start whose watches have all stopped waits for a new one. A runnable
// that adds a watch in each term starts at the same time as the controller.
const watchPatience = 30 * time.Second

// A new watch can end at once, as a closed channel does, and the controller needs a moment to see
// that. So a Start that waits for a new watch waits at least minWatchPatience, and goes on only
// when two checks in a row have found one.
const (
	minWatchPatience = 3 * time.Second
	watchCheckPeriod = 200 * time.Millisecond
)

// checksPerChange is how many watches a sweep may check for each one that was added or has ended.
const checksPerChange = 100

var errDropped = errors.New("the controller has released sources, because its manager was not going to start it again")

// Watch implements TypedController.
func (c *controller[request]) Watch(src source.TypedSource[request]) error {
	if w := routing.WatchOf(src); w != nil && c.router != nil {
		c.router.Add(w)
	}

	c.mu.Lock()
	r, now := c.current, standby
	if r != nil {
		now = r.phase
	}
	c.sweepIfDueLocked(now)
	c.lastID++
	added := watch[request]{id: c.lastID, source: src, setup: now == standby}
	c.sources[added.id] = added
	c.unlockAndLog()

	if added.setup {
		c.warnIfInvalid(src)
		return nil // startAllSources will start it
	}

	if _, err := c.startSource(r, added); err != nil {
		c.forget(added) // the next Start must not fail because of it
		return err
	}
	return nil
}

// follow records the end of a source that ends before r. It returns at the latest when r ends.
func (c *controller[request]) follow(r *run[request], w watch[request], run source.Run) {
	select {
	case <-run.Done():
	case <-r.ctx.Done():
	}
	if r.ctx.Err() != nil {
		return
	}

	r.mu.Lock()
	delete(r.sourceRuns, w.id)
	r.mu.Unlock()

	w.state = watchOpaque
	if sources.EndsWithDone(run) || w.expired() {
		w.state = watchEnded
	}

	c.mu.Lock()
	defer c.unlockAndLog()
	_, remembered := c.sources[w.id]
	if !remembered && !w.expired() { // a sweep discards an expired watch without the log of its end
		return
	}
	if remembered && w.state == watchOpaque { // watchEnded is not stored: the next Start tries again
		c.sources[w.id] = w
	}
	c.settleLocked(w, r.phase)
	c.sweepIfDueLocked(r.phase)
}

// settleLocked carries out the fate of a watch. The caller must unlock with unlockAndLog.
func (c *controller[request]) settleLocked(w watch[request], now phase) {
	switch w.fate(now) {
	case keepWatch:
		return
	case keepName:
		w.source, w.state = stoppedSource[request](w.name()), watchAlive
		c.sources[w.id] = w
		return
	case releaseWatch:
		c.endings = append(c.endings, ending{source: w.name()})
	case discardWatch:
	case giveUpWatch:
		c.endings = append(c.endings, ending{source: w.name(), err: sources.ErrStopped})
	case dropWatch:
		c.dropped++
	}
	delete(c.sources, w.id)
}

// unlockAndLog unlocks c.mu, and then logs c.endings. A logger may block, or call Watch.
func (c *controller[request]) unlockAndLog() {
	endings := c.endings
	c.endings = nil
	c.mu.Unlock()

	for _, e := range endings {
		if e.err != nil {
			c.log().Error(e.err, sourceEnded, "source", e.source)
		} else {
			c.log().Info(sourceEnded, "source", e.source)
		}
	}
}

// sweepLocked settles all watches. It finds the ends that follow cannot see, such as that of a
// watch which has not been started.
func (c *controller[request]) sweepLocked(now phase) {
	c.changes = 0
	for _, w := range c.sources {
		c.settleLocked(w, now)
	}
}

// sweepIfDueLocked counts a watch that is added or has ended. It sweeps each time if there are few
// watches, and less often if there are many, so that the cost of a change does not grow with them.
func (c *controller[request]) sweepIfDueLocked(now phase) {
	c.changes++
	if c.changes*checksPerChange >= len(c.sources) {
		c.sweepLocked(now)
	}
}

// enter moves a run to its next phase. It returns the watches that are left, the oldest first.
func (c *controller[request]) enter(r *run[request], next phase) []watch[request] {
	c.mu.Lock()
	defer c.unlockAndLog()
	r.phase = next
	c.sweepLocked(next)

	left := slices.Collect(maps.Values(c.sources))
	sort.Slice(left, func(i, j int) bool { return left[i].id < left[j].id })
	return left
}

// currentSources returns the watches that have not expired, in any order.
func (c *controller[request]) currentSources() []watch[request] {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.AppendSeq(make([]watch[request], 0, len(c.sources)), maps.Values(c.sources))
	return slices.DeleteFunc(all, watch[request].expired)
}

// forget removes a watch that has failed to start.
func (c *controller[request]) forget(w watch[request]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sources, w.id)
}

// withoutStopped returns the result of a start in which each watch of all had the error in errs. The
// controller starts without stopped watches, unless it would then have lost its setup and get no events.
func (c *controller[request]) withoutStopped(r *run[request], all []watch[request], errs []error) error {
	stopped, hitsSetup := map[int]bool{}, false
	for i, w := range all {
		if errs[i] == nil {
			continue
		}
		if !w.failedAsStopped(errs[i]) {
			return errors.Join(errs...)
		}
		stopped[w.id], hitsSetup = true, hitsSetup || w.setup
	}

	if hitsSetup {
		if err := c.awaitOtherWatch(r, stopped, errors.Join(errs...)); err != nil || r.ctx.Err() != nil {
			return err // the watches stay, so that the next Start fails too
		}
	}

	for i, w := range all {
		if stopped[w.id] {
			c.log().Error(errs[i], sourceEnded, "source", w.name())
			c.forget(w)
		}
	}
	return nil
}

// awaitOtherWatch waits until the controller has a watch besides the stopped ones, or r ends. After
// watchPatience it returns an error with the reason why they have stopped.
func (c *controller[request]) awaitOtherWatch(r *run[request], stopped map[int]bool, reason error) error {
	hasOther := func() bool {
		return slices.ContainsFunc(c.currentSources(), func(w watch[request]) bool { return !stopped[w.id] && !w.cacheStopped() })
	}
	if hasOther() {
		return nil
	}

	limit := min(watchPatience, c.options.CacheSyncTimeout)
	c.log().Info("All watches of the controller have stopped, waiting for a new one", "limit", limit.String(), "reason", reason.Error())

	began, timeout := time.Now(), time.After(limit)
	for foundBefore := false; ; {
		select {
		case <-r.ctx.Done():
			return nil
		case <-timeout:
			if hasOther() {
				return nil
			}
			return fmt.Errorf("%w; no other watch was added within %s: pass a source of a running cache to Watch", reason, limit)
		case <-time.After(watchCheckPeriod):
		}

		found := hasOther()
		if found && foundBefore && time.Since(began) >= minWatchPatience {
			return nil
		}
		foundBefore = found
	}
}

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

// watchPatience is how long Start waits for a new watch if all existing ones have stopped. A
// runnable that adds a watch in each leadership term starts concurrently with the controller, so
// its watch may be about to arrive.
const watchPatience = 30 * time.Second

// A new watch can end immediately, for example on a closed channel, and the controller needs a
// moment to notice. So when Start waits for a new watch, it waits at least minWatchPatience, and
// continues only when two consecutive checks, watchCheckPeriod apart, have found one.
const (
	minWatchPatience = 3 * time.Second
	watchCheckPeriod = 200 * time.Millisecond
)

// checksPerChange bounds the amortized cost of sweepLocked: each watch that is added or ends pays
// for checking this many watches.
const checksPerChange = 100

var errDropped = errors.New("the controller dropped its sources, because its manager was not going to restart it")

// Watch implements TypedController.
func (c *controller[request]) Watch(src source.TypedSource[request]) error {
	if w := routing.WatchOf(src); w != nil && c.router != nil {
		c.router.Add(w)
	}

	c.mu.Lock()
	r, currentPhase := c.current, standby
	if r != nil {
		currentPhase = r.phase
	}
	c.sweepIfDueLocked(currentPhase)
	c.lastID++
	newWatch := watch[request]{id: c.lastID, source: src, setup: currentPhase == standby}
	c.sources[newWatch.id] = newWatch
	c.unlockAndLog()

	if newWatch.setup {
		c.warnIfInvalid(src)
		return nil // startAllSources will start it
	}

	if _, err := c.startSource(r, newWatch); err != nil {
		c.forget(newWatch) // the next Start must not fail because of it
		return err
	}
	return nil
}

// follow waits until the source of w is done, and then decides whether to keep the watch. If the
// controller's run r ends first, follow does nothing.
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

	// A user's source may keep delivering events after Done, so its end is not certain.
	w.state = watchOpaque
	if sources.EndsWithDone(run) || w.expired() {
		w.state = watchEnded
	}

	c.mu.Lock()
	defer c.unlockAndLog()

	// Stop if the watch has been removed meanwhile. An expired watch is the exception: a sweep
	// removes it silently, so its end still has to be logged.
	_, remembered := c.sources[w.id]
	if !remembered && !w.expired() {
		return
	}

	// Never store watchEnded, because the next Start retries any watch that is kept.
	if remembered && w.state == watchOpaque {
		c.sources[w.id] = w
	}
	c.settleLocked(w, r.phase)
	c.sweepIfDueLocked(r.phase)
}

// settleLocked keeps or removes w, as [watch.fate] decides. It may queue a log message, so the
// caller must release c.mu with unlockAndLog.
func (c *controller[request]) settleLocked(w watch[request], currentPhase phase) {
	switch w.fate(currentPhase) {
	case keepWatch:
		return
	case keepName:
		w.source, w.state = stoppedSource[request](w.name()), watchAlive
		c.sources[w.id] = w
		return
	case releaseWatch:
		c.endings = append(c.endings, ending{source: w.name()})
	case discardWatch:
		// Remove the watch without a log message.
	case giveUpWatch:
		c.endings = append(c.endings, ending{source: w.name(), err: sources.ErrStopped})
	case dropWatch:
		c.dropped++
	}
	delete(c.sources, w.id)
}

// unlockAndLog unlocks c.mu and logs the watches that have ended. They cannot be logged under the
// lock, because a logger may block or call Watch.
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

// sweepLocked calls settleLocked for every watch. This catches watches that end unnoticed by
// follow, such as those that were never started.
func (c *controller[request]) sweepLocked(currentPhase phase) {
	c.changes = 0
	for _, w := range c.sources {
		c.settleLocked(w, currentPhase)
	}
}

// sweepIfDueLocked is called whenever a watch is added or ends. It sweeps every time while there
// are few watches, and less often when there are many, which keeps the average cost constant.
func (c *controller[request]) sweepIfDueLocked(currentPhase phase) {
	c.changes++
	if c.changes*checksPerChange >= len(c.sources) {
		c.sweepLocked(currentPhase)
	}
}

// enter moves r to the phase next and sweeps. It returns the remaining watches, oldest first.
func (c *controller[request]) enter(r *run[request], next phase) []watch[request] {
	c.mu.Lock()
	defer c.unlockAndLog()
	r.phase = next
	c.sweepLocked(next)

	watches := slices.Collect(maps.Values(c.sources))
	sort.Slice(watches, func(i, j int) bool { return watches[i].id < watches[j].id })
	return watches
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

// withoutStopped decides whether the controller can start, given that starting watches[i] returned
// errs[i]. Watches that failed because their cache or informer has stopped are logged and removed.
// Any other failure is returned.
//
// If a stopped watch was added before the controller started, at least one other watch must remain
// or be added soon. Otherwise the controller would run without ever getting an event.
func (c *controller[request]) withoutStopped(r *run[request], watches []watch[request], errs []error) error {
	stopped, setupStopped := map[int]bool{}, false
	for i, w := range watches {
		if errs[i] == nil {
			continue
		}
		if !w.failedAsStopped(errs[i]) {
			return errors.Join(errs...)
		}
		stopped[w.id], setupStopped = true, setupStopped || w.setup
	}

	if setupStopped {
		if err := c.awaitOtherWatch(r, stopped, errors.Join(errs...)); err != nil || r.ctx.Err() != nil {
			return err // the watches stay, so that the next Start fails too
		}
	}

	for i, w := range watches {
		if stopped[w.id] {
			c.log().Error(errs[i], sourceEnded, "source", w.name())
			c.forget(w)
		}
	}
	return nil
}

// awaitOtherWatch waits until the controller has a watch other than the stopped ones, or until r
// ends. After watchPatience, or CacheSyncTimeout if that is shorter, it returns an error that wraps
// reason.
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
	foundBefore := false
	for {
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

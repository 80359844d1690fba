// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/routing"
)

// watch is a source that a controller remembers for its next Start. It may hold a whole cache.
// Only controller.sources has its present state. Everybody else has a copy.
type watch[request comparable] struct {
	id     int
	source source.TypedSource[request]
	setup  bool // it was added in the phase standby
	state  watchState
}

type watchState int

const (
	watchAlive  watchState = iota // it waits for a Start, runs, or has stopped with the controller
	watchOpaque                   // it was started, and the controller cannot tell when it ends
	watchEnded                    // it has just ended while the controller ran; never stored
)

// phase is the state of a controller, as far as it matters for its watches.
type phase int

const (
	standby  phase = iota // the next Start or Warmup will start the sources
	starting              // the sources have not synced, and the start may still fail
	running
	lastRun // it runs, and no further Start is expected
)

// fate is what a controller does with a watch that it remembers.
type fate int

const (
	keepWatch    fate = iota
	keepName          // release the cache, but let the next Start miss the watch
	releaseWatch      // forget it, and log its end
	discardWatch      // forget it without a log: the program has called it off
	giveUpWatch       // forget it, and log an error: the program may still expect its events
	dropWatch         // forget it although it may be alive; a further Start logs an error
)

// fate has all rules for forgetting a watch, except those for one that fails to start.
func (w watch[request]) fate(now phase) fate {
	ended := w.state == watchEnded
	switch {
	case !w.setup && (ended || w.cacheStopped()), ended && (w.expired() || w.isChannel()):
		return releaseWatch
	case w.expired():
		return discardWatch
	case !w.setup && w.state == watchOpaque && now == lastRun:
		return dropWatch
	case w.cacheStopped() && now == standby: // a standby may see clusters come and go for days
		return giveUpWatch
	case w.cacheStopped() && ended && now != starting: // a Start may be repeated if it fails
		return keepName
	}

	// Also a kind or an informer of the setup that has ended. It logs that itself, and the next
	// Start tries it again.
	return keepWatch
}

func (w watch[request]) name() string       { return sources.Name(w.source) }
func (w watch[request]) expired() bool      { return sources.IsExpired(w.source) }
func (w watch[request]) cacheStopped() bool { return sources.CacheHasStopped(w.source) }

func (w watch[request]) isChannel() bool {
	watched := routing.WatchOf(w.source)
	return watched != nil && watched.Channel != nil
}

// failedAsStopped reports whether a source has failed to start because what it watches has stopped.
func (w watch[request]) failedAsStopped(err error) bool {
	return errors.Is(err, sources.ErrStopped) || w.cacheStopped()
}

// ending is the end of a watch, for the log. It is an error if err is set.
type ending struct {
	source string
	err    error
}

// stoppedSource is what keepName leaves of a source.
type stoppedSource[request comparable] string

func (s stoppedSource[request]) String() string   { return string(s) }
func (stoppedSource[request]) CacheStopped() bool { return true }

func (stoppedSource[request]) Start(context.Context, workqueue.TypedRateLimitingInterface[request]) error {
	return sources.ErrStopped
}

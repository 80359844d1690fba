// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/routing"
)

const sourceEnded = "An EventSource has ended, the controller continues without it"

// watchPatience is how long a Start whose watches have all stopped waits for a new one. A runnable
// that adds a watch in each term starts at the same time as the controller.
const watchPatience = 3 * time.Second

var errDropped = errors.New("the controller has released sources, because its manager was not going to start it again")

// watch is a source that a controller remembers for its next Start. It may hold a whole cache.
type watch[request comparable] struct {
	source source.TypedSource[request]
	setup  bool // it was added while the controller did not run; such watches are few
	opaque bool // the controller cannot tell when it ends; guarded by controller.mu
}

func (w *watch[request]) name() string       { return sources.Name(w.source) }
func (w *watch[request]) expired() bool      { return sources.IsExpired(w.source) }
func (w *watch[request]) cacheStopped() bool { return sources.CacheHasStopped(w.source) }

// failedAsStopped reports whether a source has failed to start because what it watches has stopped.
func (w *watch[request]) failedAsStopped(err error) bool {
	return errors.Is(err, sources.ErrStopped) || w.cacheStopped()
}

// stoppedSource is the name of a source of the setup whose cache has stopped. It takes that source's
// place, so that the cache is released, and the next Start still misses the watch.
type stoppedSource[request comparable] string

func (s stoppedSource[request]) String() string   { return string(s) }
func (stoppedSource[request]) CacheStopped() bool { return true }

func (stoppedSource[request]) Start(context.Context, workqueue.TypedRateLimitingInterface[request]) error {
	return sources.ErrStopped
}

// Watch implements TypedController.
func (c *controller[request]) Watch(src source.TypedSource[request]) error {
	if w := routing.WatchOf(src); w != nil && c.router != nil {
		c.router.Add(w)
	}

	c.forget(nil)
	earlier := c.currentSources()
	c.mu.Lock()
	r := c.current
	added := &watch[request]{source: src, setup: r == nil || !r.sourcesStarted}
	c.sources = append(c.sources, added)
	c.mu.Unlock()

	if added.setup {
		// A standby may see clusters come and go for days before it starts.
		for _, w := range earlier {
			if w.cacheStopped() {
				c.giveUp(w, sources.ErrStopped)
			}
		}
		c.warnIfInvalid(src)
		return nil // startAllSources will start it
	}

	_, err := c.startSource(r, added)
	if err != nil { // the next Start must not fail because of it
		c.forget(added)
	}
	return err
}

// currentSources returns the sources that have not expired.
func (c *controller[request]) currentSources() []*watch[request] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.sources), (*watch[request]).expired)
}

// forget removes ended, which may be nil, and the other watches that no Start will need.
func (c *controller[request]) forget(ended *watch[request]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sources = slices.DeleteFunc(c.sources, func(w *watch[request]) bool {
		if w.opaque && !w.setup && c.current != nil && c.current.last {
			c.dropped++
			return true
		}
		if w != ended && !w.setup && w.cacheStopped() {
			c.log().Info(sourceEnded, "source", w.name())
			return true
		}
		return w == ended || w.expired()
	})
}

// giveUp forgets a watch whose events the program may still expect.
func (c *controller[request]) giveUp(w *watch[request], reason error) {
	c.log().Error(reason, sourceEnded, "source", w.name())
	c.forget(w)
}

// markLast releases what the controller has kept only for a Start after r.
func (c *controller[request]) markLast(r *run[request]) {
	c.mu.Lock()
	r.last = true
	c.mu.Unlock()
	c.forget(nil)
}

// withoutStopped returns the result of a start in which each watch of all had the error in errs. The
// controller starts without stopped watches, unless it would then have lost its setup and get no events.
func (c *controller[request]) withoutStopped(r *run[request], all []*watch[request], errs []error) error {
	stopped, hitsSetup := map[*watch[request]]error{}, false
	for i, w := range all {
		if errs[i] == nil {
			continue
		}
		if !w.failedAsStopped(errs[i]) {
			return errors.Join(errs...)
		}
		stopped[w], hitsSetup = errs[i], hitsSetup || w.setup
	}

	hasOther := func() bool {
		return slices.ContainsFunc(c.currentSources(), func(w *watch[request]) bool { return stopped[w] == nil && !w.cacheStopped() })
	}
	if hitsSetup && !hasOther() {
		select {
		case <-r.ctx.Done():
			return nil
		case <-time.After(min(watchPatience, c.options.CacheSyncTimeout)):
		}
		if !hasOther() {
			return errors.Join(errs...) // the watches stay, so that the next Start fails too
		}
	}

	for w, err := range stopped {
		c.giveUp(w, err)
	}
	return nil
}

// forgetWhenEnded releases a source that ends before r, and returns at the latest when r ends. A
// kind or an informer of the setup logs its own end, and stays: the next Start tries it again.
func (c *controller[request]) forgetWhenEnded(r *run[request], w *watch[request], run source.Run) {
	select {
	case <-run.Done():
	case <-r.ctx.Done():
	}
	if r.ctx.Err() != nil {
		return
	}

	r.mu.Lock()
	r.sourceRuns = slices.DeleteFunc(r.sourceRuns, func(other source.Run) bool { return other.Done() == run.Done() })
	r.mu.Unlock()

	watched := routing.WatchOf(w.source)
	switch {
	case !sources.EndsWithDone(run) && !w.expired():
		c.mu.Lock()
		w.opaque = true
		c.mu.Unlock()
		c.forget(nil)
	case !w.setup || w.expired() || watched != nil && watched.Channel != nil:
		c.log().Info(sourceEnded, "source", w.name())
		c.forget(w)
	case w.cacheStopped():
		c.mu.Lock()
		defer c.mu.Unlock()
		if i := slices.Index(c.sources, w); i >= 0 && r.synced { // until then, withoutStopped decides
			c.sources[i] = &watch[request]{source: stoppedSource[request](w.name()), setup: true}
		}
	}
}

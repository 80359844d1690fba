// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"time"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// This file handles a cache or informer that stops while a source is using it. The response depends
// on when the source was passed to Watch. A source that was added while its controller was not
// running is a "setup watch", and the program expects it to last as long as the controller. Sources
// that were added later may come and go.

// wrapperPatience is how long a setup watch waits for a program's cache wrapper to replace a
// stopped cache.
const wrapperPatience = 30 * time.Second

// A cacheStopDetector tells whether the cache that a source was created with has stopped.
type cacheStopDetector struct {
	cache   extension.StoppableCache // nil if the cache cannot report that it has stopped
	wrapped bool                     // the source was given a wrapper around the cache
}

func newCacheStopDetector(c cache.Cache) cacheStopDetector {
	stoppable, _ := embedded.Find[extension.StoppableCache](c)
	_, direct := c.(extension.StoppableCache)
	return cacheStopDetector{cache: stoppable, wrapped: !direct}
}

func (d cacheStopDetector) hasStopped() bool { return d.cache != nil && d.cache.CacheHasStopped() }

// stoppedForGood reports whether the source has permanently lost its cache. It is always false for
// a wrapper, which may have switched to another cache.
func (d cacheStopDetector) stoppedForGood() bool { return !d.wrapped && d.hasStopped() }

// informerStopped returns a channel that is closed when informer stops. It returns nil, which
// blocks forever, if neither the informer nor the registration offers one.
func informerStopped(informer cache.Informer, registration toolscache.ResourceEventHandlerRegistration) <-chan struct{} {
	if stoppable, ok := embedded.Find[extension.StoppableInformer](informer); ok {
		return stoppable.InformerStopped()
	}
	if clientGoRegistration, ok := registration.(interface{ ShutdownChan() <-chan struct{} }); ok {
		return clientGoRegistration.ShutdownChan()
	}
	return nil
}

// A stopPolicy decides how one run of a source reacts when its cache or informer stops.
type stopPolicy struct {
	name  string // the source's name, for the log
	setup bool   // the source is a setup watch
}

func newStopPolicy(ctx context.Context, name string) stopPolicy {
	return stopPolicy{name: name, setup: sources.IsSetup(ctx)}
}

// wait blocks for as long as the source's handler should stay registered with informer. Normally
// that is until ctx ends or the informer stops. However, a setup watch on an informer that is not
// Wherry's own keeps its handler until ctx ends.
func (p stopPolicy) wait(ctx context.Context, informer cache.Informer, registration toolscache.ResourceEventHandlerRegistration) {
	select {
	case <-ctx.Done():
	case <-informerStopped(informer, registration):
	}
	if _, ours := informer.(extension.StoppableInformer); ours || !p.setup {
		return
	}

	// The informer may be a program's wrapper, which could move the handler to a new informer. Give it
	// time to do so, and log an error if it is still stopped afterwards.
	if !sleep(ctx, wrapperPatience) {
		return
	}
	if informer.IsStopped() {
		p.report(ctx)
	}
	<-ctx.Done()
}

// report logs an error if a setup watch has stopped while its controller is still running.
func (p stopPolicy) report(ctx context.Context) {
	if !p.setup {
		return
	}

	// Wait a moment, because the program may be stopping the controller too.
	if !sleep(ctx, 100*time.Millisecond) {
		return
	}
	log.FromContext(ctx).Error(sources.ErrStopped, "An EventSource no longer receives events", "source", p.name)
}

// sleep waits for d and returns true, or returns false as soon as ctx ends.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func removeHandler(ctx context.Context, informer cache.Informer, registration toolscache.ResourceEventHandlerRegistration) {
	if err := informer.RemoveEventHandler(registration); err != nil {
		log.FromContext(ctx).Error(err, "Could not remove an event handler from its informer")
	}
}

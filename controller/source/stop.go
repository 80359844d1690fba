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

// wrapperPatience is how long a watch of the setup waits for a wrapper to replace its stopped cache.
const wrapperPatience = 30 * time.Second

// cacheEnd tells whether the cache that a source was made with has stopped.
type cacheEnd struct {
	cache   extension.StoppableCache // nil if it does not tell
	wrapped bool                     // the source has a wrapper, which may have another cache by now
}

func cacheEndOf(from cache.Cache) cacheEnd {
	ours, _ := embedded.Find[extension.StoppableCache](from)
	_, direct := from.(extension.StoppableCache)
	return cacheEnd{cache: ours, wrapped: !direct}
}

func (e cacheEnd) hasStopped() bool { return e.cache != nil && e.cache.CacheHasStopped() }
func (e cacheEnd) isCertain() bool  { return !e.wrapped && e.hasStopped() }

// stopOf returns a channel that is closed when an informer stops, or nil if it does not tell.
func stopOf(informer cache.Informer, registration toolscache.ResourceEventHandlerRegistration) <-chan struct{} {
	if ours, ok := embedded.Find[extension.StoppableInformer](informer); ok {
		return ours.InformerStopped()
	}
	if ofClientGo, ok := registration.(interface{ ShutdownChan() <-chan struct{} }); ok {
		return ofClientGo.ShutdownChan()
	}
	return nil
}

// ending decides what one start of a source does when its cache or informer stops.
type ending struct {
	name  string // of the source
	setup bool   // see sources.WithSetup
}

func endingOf(ctx context.Context, name string) ending { return ending{name, sources.IsSetup(ctx)} }

// wait waits until ctx ends or the informer stops. A watch of the setup outlasts any informer but
// our own, because a wrapper may move the handler to another informer.
func (e ending) wait(ctx context.Context, informer cache.Informer, registration toolscache.ResourceEventHandlerRegistration) {
	select {
	case <-ctx.Done():
	case <-stopOf(informer, registration):
	}
	if _, ours := informer.(extension.StoppableInformer); ours || !e.setup {
		return
	}

	if outlasts(ctx, wrapperPatience) && informer.IsStopped() {
		e.report(ctx)
	}
	<-ctx.Done()
}

// report logs a watch of the setup that has stopped while its controller needs it. It waits a
// moment, because a program may be ending both.
func (e ending) report(ctx context.Context) {
	if e.setup && outlasts(ctx, 100*time.Millisecond) {
		log.FromContext(ctx).Error(sources.ErrStopped, "An EventSource gets no more events", "source", e.name)
	}
}

// outlasts waits for d, and returns false if ctx ends first.
func outlasts(ctx context.Context, d time.Duration) bool {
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// A controller's coverage compares the kinds that it watches with those that its reconciles read.
// Watches reports whether every change to a child of some kind queues the child's owner. Hints
// lists the kinds that are read but not watched.

package controller

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// Watches and reads in other caches are ignored, and so are watches that have been cancelled.
func TestOnlyWatchesInTheManagersCacheCount(t *testing.T) {
	mgr := &managerWithCache{}
	managerCache, otherCache := &mgr.cache, &stubCache{}
	c := managed(t, mgr, nop)
	nodeCtx, cancelNodeWatch := context.WithCancel(t.Context())
	watches := []source.Source{
		// The first two watch no kind.
		queuing(),
		source.Channel(make(chan event.GenericEvent), handler.Funcs{}),
		podSource(managerCache),
		childSource(otherCache, &corev1.Service{}, &corev1.Pod{}),
		childSource(managerCache, &corev1.Secret{}, &corev1.Pod{}),
		childSource(managerCache, &corev1.ConfigMap{}, &corev1.Secret{}),
		source.Until(nodeCtx, childSource(managerCache, &corev1.Node{}, &corev1.Pod{})),
	}
	for _, src := range watches {
		must(t, c.Watch(src))
	}
	cancelNodeWatch()

	kinds := map[string]struct {
		readFrom    *stubCache
		wantWatches bool
	}{
		"Secret":    {readFrom: managerCache, wantWatches: true},
		"Service":   {readFrom: managerCache}, // watched in another cache
		"ConfigMap": {readFrom: managerCache}, // its owner, a Secret, is not reconciled
		"Node":      {readFrom: managerCache}, // its watch is cancelled
		"Event":     {readFrom: managerCache}, // not watched
		"Role":      {readFrom: otherCache},   // not watched, but this read causes no hint
	}
	for kind, tc := range kinds {
		read := extension.Read{Cache: tc.readFrom, Kind: corev1.SchemeGroupVersion.WithKind(kind)}

		err := c.coverage.ObserveRead(t.Context(), read, func() error { return errTeapot })

		expect.ErrorIs(t, kind+": ObserveRead returns the read's error", err, errTeapot)
		expect.Equal(t, kind+": Watches", c.coverage.Watches(read.Kind.GroupKind()), tc.wantWatches)
	}

	expect.Equal(t, "hints", c.Hints(), []string{
		"reads Event, but does not watch it",
		"reads Node, but does not watch it",
		"reads Service, but does not watch it",
	})
}

// A controller may be started with the context of another controller's reconcile. Its own
// reconciles must inherit neither the watches nor the read observer of that outer controller.
func TestControllerHidesTheReconcileThatStartedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outerCtx := reads.WithWatcher(t.Context(), watchesEveryKind{})
		outerCtx = context.WithValue(outerCtx, extension.ReadObserverKey{}, &coverage[int]{})
		var innerCtx context.Context
		saveContext := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			innerCtx = ctx
			return reconcile.Result{}, nil
		})
		controllers := []Controller{
			unmanaged(t, "inner", saveContext),
			managed(t, &managerWithCache{}, saveContext),
		}
		for _, c := range controllers {
			must(t, c.Watch(queuing("p")))

			ctx, cancel := context.WithTimeout(outerCtx, time.Second)
			must(t, c.Start(ctx))
			cancel()

			if reads.IsWatched(innerCtx, schema.GroupKind{Kind: "Pod"}) {
				t.Errorf("%s has inherited the watches of the outer controller", c)
			}
			if observer := innerCtx.Value(extension.ReadObserverKey{}); observer != nil {
				t.Errorf("%s has the read observer %T, want none", c, observer)
			}
		}
	})
}

type watchesEveryKind struct{}

func (watchesEveryKind) Watches(schema.GroupKind) bool { return true }

// podSource makes Pods the reconciled kind, like the builder's For.
func podSource(c cache.Cache) source.Source {
	return source.Kind[client.Object](c, &corev1.Pod{}, &handler.EnqueueRequestForObject{})
}

// childSource watches the kind of child and queues its owner, like the builder's Owns.
func childSource(c cache.Cache, child, owner client.Object) source.Source {
	return source.Kind(c, child, handler.EnqueueRequestForOwner(apiutil.DefaultScheme(), nil, owner))
}

// stubCache passes for this library's own cache, but sends no events. Its zero value is empty.
type stubCache struct {
	informertest.FakeInformers
	extension.Cache
	feed stubFeed // the contents of every kind
	err  error    // returned by FeedOf
}

func (c *stubCache) FeedOf(_ context.Context, read extension.Read) (extension.Feed, error) {
	if read.Into == nil {
		return nil, errors.New("no kind")
	}
	return c.feed, c.err
}

// stubFeed is a view of a cache that gives the same answer for every object.
type stubFeed struct {
	extension.Feed
	version   string // the resourceVersion, or "" if the object does not exist
	notSynced bool
}

func (f stubFeed) Version(types.NamespacedName) (version string, known bool) {
	return f.version, !f.notSynced
}

type managerWithCache struct {
	fakeManager
	cache stubCache
}

func (m *managerWithCache) GetCache() cache.Cache    { return &m.cache }
func (*managerWithCache) GetScheme() *runtime.Scheme { return apiutil.DefaultScheme() }

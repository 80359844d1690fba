// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// This file has the helpers for tests of watches that end or restart. They sleep to let background
// work finish, so they need the virtual time of synctest.

package controller_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// observedController is an unmanaged controller that records the errors it logs or returns.
type observedController struct {
	controller.Controller
	op *operator // the fixture, which is also the reconciler

	mu           sync.Mutex
	loggedErrors []string
	startErr     error
}

func newObservedController(op *operator) *observedController {
	c := &observedController{op: op}
	logger := funcr.New(func(_, line string) {
		if strings.Contains(line, `"error"=`) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.loggedErrors = append(c.loggedErrors, line)
		}
	}, funcr.Options{})

	var err error
	c.Controller, err = controller.NewUnmanaged("observed", controller.Options{Reconciler: op, Logger: logger})
	must(op.t, err)
	return c
}

// Start records the controller's error instead of returning it, which would stop a manager.
func (c *observedController) Start(ctx context.Context) error {
	err := c.Controller.Start(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.startErr = errors.Join(c.startErr, err)
	return nil
}

func (c *observedController) mustWatch(src source.Source) { must(c.op.t, c.Watch(src)) }

func (c *observedController) clearErrors() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loggedErrors, c.startErr = nil, nil
}

// startAndWait starts the controller in the background, and waits until it has synced or failed.
func (c *observedController) startAndWait(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	c.op.startInBackground(ctx, c)
	time.Sleep(5 * time.Minute) // longer than CacheSyncTimeout
	return func() {
		cancel()
		time.Sleep(time.Minute)
	}
}

// startAndStop runs the controller until it has synced or failed.
func (c *observedController) startAndStop() {
	stop := c.startAndWait(c.op.t.Context())
	stop()
}

// A watchOutcome is what a user of the controller notices of a watch.
type watchOutcome string

const (
	startFails       watchOutcome = "Start fails"
	getsEvents       watchOutcome = "gets events"
	logsError        watchOutcome = "logs an error"
	noEventsOrErrors watchOutcome = "no events or errors"
)

// outcome classifies what has happened so far. A logged error counts only if it names a source,
// or says that one source is missing.
func (c *observedController) outcome() watchOutcome {
	c.mu.Lock()
	defer c.mu.Unlock()

	logged := strings.Join(c.loggedErrors, "\n")
	switch {
	case c.startErr != nil:
		return startFails
	case c.op.reconciles.Load() > 0:
		return getsEvents
	case strings.Contains(logged, `"source"=`), strings.Contains(logged, `"count"=1`):
		return logsError
	}
	return noEventsOrErrors
}

// idleSource returns a source that never ends and never has an event.
func idleSource() source.Source {
	return source.Channel(make(chan event.GenericEvent), &handler.EnqueueRequestForObject{})
}

// These types stand in for a user's wrappers. They hide the concrete type from the controller.
type (
	wrappedCache    struct{ cache.Cache }
	wrappedInformer struct{ cache.Informer }
	customSource    struct{ source.SyncingSource }
)

// slowCache takes a while to return an informer, which delays the sync of a controller.
type slowCache struct {
	cache.Cache
	delay time.Duration
}

func (c slowCache) GetInformer(
	ctx context.Context, obj client.Object, opts ...cache.InformerGetOption,
) (cache.Informer, error) {
	time.Sleep(c.delay)
	return c.Cache.GetInformer(ctx, obj, opts...)
}

// A sourceType is a way to watch the objects of a cache.
type sourceType string

const (
	viaKind            sourceType = "Kind"
	viaWrappedCache    sourceType = "Kind of a wrapped cache"
	viaOptionalKind    sourceType = "OptionalKind"
	viaUntil           sourceType = "Until"
	viaInformer        sourceType = "Informer"
	viaWrappedInformer sourceType = "wrapped Informer"
	viaCustomSource    sourceType = "custom SyncingSource"
	viaFunc            sourceType = "Func"
)

var allSourceTypes = []sourceType{
	viaKind, viaWrappedCache, viaOptionalKind, viaUntil,
	viaInformer, viaWrappedInformer, viaCustomSource, viaFunc,
}

// sourceOfType returns a source of the ConfigMaps in a cache.
func (op *operator) sourceOfType(typ sourceType, from cache.Cache) source.Source {
	switch typ {
	case viaKind:
		return op.configMapSource(from)
	case viaWrappedCache:
		return op.configMapSource(wrappedCache{from})
	case viaOptionalKind:
		return source.OptionalKind[client.Object](from, &corev1.ConfigMap{}, op.newHandler())
	case viaUntil:
		return source.Until(op.t.Context(), op.configMapSource(from))
	case viaInformer:
		return &source.Informer{Informer: op.configMapInformer(from), Handler: op.newHandler()}
	case viaWrappedInformer:
		informer := wrappedInformer{op.configMapInformer(from)}
		return &source.Informer{Informer: informer, Handler: op.newHandler()}
	case viaCustomSource:
		return customSource{op.configMapSource(from)}
	case viaFunc:
		return source.Func(op.configMapSource(from).Start)
	}
	panic("unknown source type " + typ)
}

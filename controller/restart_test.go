// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// observed is an unmanaged controller whose errors are recorded, from its log and from Start.
type observed struct {
	controller.Controller
	operator *operator

	mu      sync.Mutex
	logged  []string
	failure error
}

func observe(o *operator) *observed {
	c := &observed{operator: o}
	logger := funcr.New(func(_, line string) {
		if strings.Contains(line, `"error"=`) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.logged = append(c.logged, line)
		}
	}, funcr.Options{})

	var err error
	c.Controller, err = controller.NewUnmanaged("observed", controller.Options{Reconciler: o, Logger: logger})
	o.must(err)
	return c
}

// Start keeps the error from the manager, which would stop.
func (c *observed) Start(ctx context.Context) error {
	err := c.Controller.Start(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = errors.Join(c.failure, err)
	return nil
}

func (c *observed) watch(src source.Source) { c.operator.must(c.Watch(src)) }

// reset forgets the errors so far.
func (c *observed) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logged, c.failure = nil, nil
}

// runFor starts the controller, lets it sync, and returns the function that stops it.
func (c *observed) runFor(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	c.operator.run(ctx, c)
	time.Sleep(5 * time.Minute)
	return func() {
		cancel()
		time.Sleep(time.Minute)
	}
}

// What became of a watch.
const (
	getsEvents = "gets events"
	startFails = "Start fails"
	logsError  = "logs an error"
	staysQuiet = "stays quiet"
)

// outcome says what became of the watch that makes the operator reconcile. An error in the log
// counts only if it names a source, or says how many are missing.
func (c *observed) outcome() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	logged := strings.Join(c.logged, "\n")
	switch {
	case c.failure != nil:
		return startFails
	case c.operator.reconciles.Load() > 0:
		return getsEvents
	case strings.Contains(logged, `"source"=`) || strings.Contains(logged, `"count"=1`):
		return logsError
	}
	return staysQuiet
}

// idleWatch is alive, and never has an event.
func idleWatch() source.Source {
	return source.Channel(make(chan event.GenericEvent), &handler.EnqueueRequestForObject{})
}

// restarts are the ways to start a controller twice. Each calls running during the first run, and
// stopped after it. The operator's count of reconciles is then that of the second run.
var restarts = map[string]func(o *operator, c *observed, running, stopped func()){
	"by hand": func(o *operator, c *observed, running, stopped func()) { twice(o.Context(), c, running, stopped) },
	"stand-down": func(o *operator, c *observed, running, stopped func()) {
		o.must(o.mgr.Add(c))
		o.start()
		running()
		o.outage(stopped)
	},
	"derived context": func(o *operator, c *observed, running, stopped func()) {
		given := make(chan context.Context, 1)
		o.must(o.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			given <- ctx
			return nil
		})))
		o.start()
		twice(<-given, c, running, stopped)
	},
	"after its manager": func(o *operator, c *observed, running, stopped func()) {
		ctx, stop := context.WithCancel(o.Context())
		o.must(o.mgr.Add(c))
		o.run(ctx, o.mgr)
		time.Sleep(time.Minute)
		running()
		stop()
		time.Sleep(time.Minute)
		stopped()
		o.reconciles.Store(0)
		c.runFor(o.Context())
	},
}

func twice(ctx context.Context, c *observed, running, stopped func()) {
	stop := c.runFor(ctx)
	running()
	stop()
	stopped()
	c.operator.reconciles.Store(0)
	c.runFor(ctx)
}

// sourceKind is one way to watch the ConfigMaps of a cache.
type sourceKind struct {
	of       func(o *operator, from cache.Cache) source.Source
	informer bool // it has one informer, and cannot ask for another
	own      bool // the controller cannot tell when it ends
	noWait   bool // the controller cannot wait for it either
}

var sourceKinds = map[string]sourceKind{
	"Kind":              {of: func(o *operator, from cache.Cache) source.Source { return o.kind(from) }},
	"Kind of a wrapper": {of: func(o *operator, from cache.Cache) source.Source { return o.kind(struct{ cache.Cache }{from}) }},
	"OptionalKind": {of: func(o *operator, from cache.Cache) source.Source {
		return source.OptionalKind[client.Object](from, &corev1.ConfigMap{}, o.handler())
	}},
	"Until": {of: func(o *operator, from cache.Cache) source.Source { return source.Until(o.Context(), o.kind(from)) }},
	"Informer": {informer: true, of: func(o *operator, from cache.Cache) source.Source {
		return &source.Informer{Informer: o.informer(from), Handler: o.handler()}
	}},
	"Informer of a wrapper": {informer: true, of: func(o *operator, from cache.Cache) source.Source {
		return &source.Informer{Informer: struct{ cache.Informer }{o.informer(from)}, Handler: o.handler()}
	}},
	"own syncing source": {own: true, of: func(o *operator, from cache.Cache) source.Source {
		return struct{ source.SyncingSource }{o.kind(from)}
	}},
	"Func": {own: true, noWait: true, of: func(o *operator, from cache.Cache) source.Source { return source.Func(o.kind(from).Start) }},
}

// What ends a watch.
const (
	nothing      = "nothing"
	cacheStop    = "the cache stops"
	informerStop = "RemoveInformer"
)

// restartCase is a cell of the table.
type restartCase struct {
	Source, Restart, End string
	Late, WhileRunning   bool // when it is added, and when it ends
	Alone                bool // the controller has no other watch
}

func restartCases() (all []restartCase) {
	for name := range sourceKinds {
		for restart := range restarts {
			for _, end := range []string{nothing, cacheStop, informerStop} {
				for bits := range 8 {
					c := restartCase{name, restart, end, bits&1 != 0, bits&2 != 0, bits&4 != 0}
					if end != nothing || !c.WhileRunning {
						all = append(all, c)
					}
				}
			}
		}
	}
	return all
}

func (c restartCase) want() string {
	kind := sourceKinds[c.Source]
	switch {
	case c.Late && kind.own && c.Restart == "after its manager":
		return logsError
	case c.Late && !kind.own && c.WhileRunning:
		return staysQuiet // the program has ended it, and it is released
	case c.End == nothing, c.End == informerStop && !kind.informer:
		return getsEvents
	case c.Late && (kind.noWait || c.Source == "Kind" || c.Source == "OptionalKind" || c.Source == "Until"):
		return staysQuiet // the program has stopped the cache, and nothing can replace it
	case !c.Late && c.Alone && !kind.noWait:
		return startFails
	}
	return logsError
}

func TestEachWatchAtEachSecondStart(t *testing.T) {
	for _, cell := range restartCases() {
		withOperator(t, fmt.Sprintf("%+v", cell), cell.Restart == "stand-down", func(o *operator) {
			ctx, stopCache := context.WithCancel(o.Context())
			defer stopCache()
			c, remote := observe(o), o.remote(ctx)
			addIf := func(late bool) {
				if late == cell.Late {
					c.watch(sourceKinds[cell.Source].of(o, remote))
					time.Sleep(time.Minute)
				}
			}
			endIf := func(running bool) {
				switch {
				case running != cell.WhileRunning:
				case cell.End == cacheStop:
					stopCache()
				case cell.End == informerStop:
					o.must(remote.RemoveInformer(ctx, &corev1.ConfigMap{}))
				}
				time.Sleep(time.Minute)
			}
			if !cell.Alone {
				c.watch(idleWatch())
			}
			addIf(false)

			restarts[cell.Restart](o, c, func() { addIf(true); endIf(true) }, func() { endIf(false) })

			expect.Equal(o, "outcome", c.outcome(), cell.want())
		})
	}
}

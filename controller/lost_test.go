// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	fcache "k8s.io/client-go/tools/cache/testing"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

func TestInformerHasStoppedBeforeTheStart(t *testing.T) {
	for name, stopped := range map[string]func(o *operator) cache.Informer{
		"it was unused": func(o *operator) cache.Informer {
			c, err := cluster.New(o.server.Config(), func(options *cluster.Options) {
				options.Cache = o.cacheOptions()
				options.Cache.StopUnusedInformersAfter = time.Minute
			})
			o.must(err)
			o.run(o.Context(), c)
			return o.informer(c.GetCache())
		},
		"it never ran": func(o *operator) cache.Informer {
			defer o.removeInformer()
			return o.informer(o.mgr.GetCache())
		},
		"of client-go": func(o *operator) cache.Informer {
			ctx, cancel := context.WithTimeout(o.Context(), time.Minute)
			defer cancel()
			objects := fcache.NewFakeControllerSource()
			defer objects.Broadcaster.Shutdown()
			informer := toolscache.NewSharedIndexInformer(objects, &corev1.ConfigMap{}, 0, nil)
			informer.RunWithContext(ctx)
			return informer
		},
	} {
		withOperator(t, name, false, func(o *operator) {
			c := observe(o)
			c.watch(&source.Informer{Informer: stopped(o), Handler: o.handler()})
			time.Sleep(time.Hour)

			for _, start := range []string{"first Start", "second Start"} {
				c.runFor(o.Context())()
				expect.Equal(o, start, c.outcome(), startFails)
				c.reset()
			}
		})
	}
}

func TestCacheStopsBeforeItHasSynced(t *testing.T) {
	for _, name := range []string{"Kind", "Kind of a wrapper", "OptionalKind", "Until", "own syncing source"} {
		withOperator(t, name, false, func(o *operator) {
			c := observe(o)
			connect := func(limit time.Duration) string {
				ctx, cancel := context.WithTimeout(o.Context(), limit)
				defer cancel()
				c.reset()
				c.watch(sourceKinds[name].of(o, o.remote(ctx)))
				c.runFor(o.Context())()
				return c.outcome()
			}

			o.server.Refuse("configmaps", apierrors.NewServiceUnavailable("down"))
			expect.Equal(o, "first try", connect(10*time.Second), startFails)
			expect.Equal(o, "second try", connect(10*time.Second), startFails)

			o.server.Refuse("configmaps", nil)
			expect.Equal(o, "when the server is back", connect(time.Hour), getsEvents)
		})
	}
}

// replaceable is a program's wrapper that gets a new cache. It embeds the first.
type replaceable struct {
	cache.Cache
	operator *operator

	mu       sync.Mutex
	current  cache.Cache
	stop     context.CancelFunc
	handlers map[toolscache.ResourceEventHandlerRegistration]toolscache.ResourceEventHandler // nil unless it moves them
}

func newReplaceable(o *operator) *replaceable {
	r := &replaceable{operator: o}
	r.connect()
	r.Cache = r.current
	return r
}

func (r *replaceable) connect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var ctx context.Context
	ctx, r.stop = context.WithCancel(r.operator.Context())
	r.current = r.operator.remote(ctx)
	for _, h := range r.handlers {
		_, err := r.operator.informer(r.current).AddEventHandler(h)
		r.operator.must(err)
	}
}

func (r *replaceable) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	informer, err := r.current.GetInformer(ctx, obj, opts...)
	if err != nil || r.handlers == nil {
		return informer, err
	}
	return movable{informer, r}, nil
}

// movable is an informer whose handlers follow their wrapper to its next cache.
type movable struct {
	cache.Informer
	of *replaceable
}

func (m movable) AddEventHandlerWithOptions(
	h toolscache.ResourceEventHandler, options toolscache.HandlerOptions,
) (toolscache.ResourceEventHandlerRegistration, error) {
	m.of.mu.Lock()
	defer m.of.mu.Unlock()
	registration, err := m.Informer.AddEventHandlerWithOptions(h, options)
	m.of.handlers[registration] = h
	return registration, err
}

func (m movable) RemoveEventHandler(registration toolscache.ResourceEventHandlerRegistration) error {
	m.of.mu.Lock()
	defer m.of.mu.Unlock()
	delete(m.of.handlers, registration)
	return m.Informer.RemoveEventHandler(registration)
}

func TestWrapperHasANewCacheInEachTerm(t *testing.T) {
	for name, delay := range map[string]time.Duration{"at once": 0, "after the controller": 20 * time.Second} {
		withOperator(t, name, true, func(o *operator) {
			wrapper := newReplaceable(o)
			o.watch(o.kind(wrapper))
			o.must(o.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
				time.Sleep(delay)
				if wrapper.stop == nil {
					wrapper.connect()
				}
				<-ctx.Done()
				wrapper.stop()
				wrapper.stop = nil
				return nil
			})))
			o.start()

			for _, term := range []string{"second", "third"} {
				o.outage(func() {})
				expect.Equal(o, "reconciles in the "+term+" term", o.reconciles.Load(), 1)
			}
		})
	}
}

func TestLateWatchOfAWrapperFindsItsNewCache(t *testing.T) {
	withOperator(t, "stand-down", true, func(o *operator) {
		wrapper := newReplaceable(o)
		o.start()
		o.watch(o.kind(wrapper))

		o.outage(func() { wrapper.stop(); wrapper.connect() })

		expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), 1)
	})
}

func TestWrapperMovesItsHandlers(t *testing.T) {
	for _, name := range []string{"Kind", "Until", "Informer", "Func"} {
		withOperator(t, name, false, func(o *operator) {
			wrapper := newReplaceable(o)
			wrapper.handlers = map[toolscache.ResourceEventHandlerRegistration]toolscache.ResourceEventHandler{}
			o.watch(sourceKinds[name].of(o, wrapper))
			o.start()

			wrapper.stop()
			time.Sleep(time.Hour)
			wrapper.connect()
			time.Sleep(time.Minute)

			expect.Equal(o, "reconciles with both caches", o.reconciles.Load(), 2)
		})
	}
}

// The watch of the first term may be added just before the controller starts, and the next just after.
func TestRunnableReplacesTheOnlyWatchInEachTerm(t *testing.T) {
	withOperator(t, "stand-down", true, func(o *operator) {
		first, stop := context.WithCancel(o.Context())
		o.watch(o.kind(o.remote(first)))
		o.start()

		o.outage(func() {
			stop()
			o.must(o.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
				time.Sleep(time.Second)
				return o.controller.Watch(o.kind(o.remote(ctx)))
			})))
		})

		expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), 1)
	})
}

func TestStandbyReleasesStoppedCaches(t *testing.T) {
	withOperator(t, "before the start", false, func(o *operator) {
		c := observe(o)
		ctx, stop := context.WithCancel(o.Context())
		c.watch(o.kind(o.remote(ctx)))
		time.Sleep(time.Minute)
		stop()
		time.Sleep(time.Minute)

		c.watch(idleWatch())

		expect.Equal(o, "kept", o.kept(), nil)
		expect.Equal(o, "outcome", c.outcome(), logsError)
	})
}

func TestStoppedCacheOfTheSetupIsReleased(t *testing.T) {
	withOperator(t, "while the controller runs", false, func(o *operator) {
		ctx, stop := context.WithCancel(o.Context())
		o.watch(o.kind(o.remote(ctx)))
		o.start()

		stop()

		expect.Equal(o, "kept", o.kept(), nil)
	})
}

func TestStartForgetsAStoppedWatchBesideAnother(t *testing.T) {
	withOperator(t, "the third Start", false, func(o *operator) {
		ctx, stop := context.WithCancel(o.Context())
		c := observe(o)
		c.watch(o.kind(o.remote(ctx)))
		c.watch(o.kind(slowCache{o.remote(o.Context()), time.Second}))
		c.runFor(o.Context())()
		stop()
		c.runFor(o.Context())()
		c.reset()

		c.runFor(o.Context())()

		c.mu.Lock()
		defer c.mu.Unlock()
		expect.Equal(o, "errors in the log", c.logged, nil)
	})
}

func TestWatchThatASourceOfTheSetupStartsLaterIsReleased(t *testing.T) {
	withOperator(t, "of a wrapped informer", false, func(o *operator) {
		ctx, stop := context.WithCancel(o.Context())
		o.watch(source.Func(func(running context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			time.AfterFunc(time.Second, func() { o.must(sourceKinds["Informer of a wrapper"].of(o, o.remote(ctx)).Start(running, queue)) })
			return nil
		}))
		o.start()
		expect.Equal(o, "reconciles", o.reconciles.Load(), 1)

		stop()

		expect.Equal(o, "kept", o.kept(), nil)
	})
}

func TestStoppedWrapperLacksTheKind(t *testing.T) {
	withOperator(t, "beside another watch", false, func(o *operator) {
		ctx, stop := context.WithCancel(o.Context())
		c := observe(o)
		c.watch(idleWatch())
		c.watch(source.Kind[client.Object](struct{ cache.Cache }{o.remote(ctx)}, &corev1.LimitRange{}, o.handler()))
		time.Sleep(time.Second)
		stop()

		c.runFor(o.Context())

		expect.Equal(o, "outcome", c.outcome(), logsError)
	})
}

// ownSource is how multicluster-runtime watches a cluster, which leaves when ctx ends.
func ownSource(ctx context.Context, o *operator) source.Source {
	kind := o.kind(o.remote(ctx))
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		return kind.Start(ctx, queue)
	})
}

func TestOwnSourceIsReleasedUnderAnOrdinaryManager(t *testing.T) {
	for name, syncTime := range map[string]time.Duration{"added while it runs": 0, "added while it syncs": 90 * time.Second} {
		withOperator(t, name, false, func(o *operator) {
			c := observe(o)
			c.watch(o.kind(slowCache{o.mgr.GetCache(), syncTime}))
			o.must(o.mgr.Add(c))
			o.start()
			ctx, leave := context.WithCancel(o.Context())
			c.watch(ownSource(ctx, o))
			expect.Equal(o, "kept with the cluster", len(o.kept()), 4)

			leave()

			expect.Equal(o, "kept of the other watch", o.kept(), []string{"a handler", "a cached object"})
		})
	}
}

type slowCache struct {
	cache.Cache
	delay time.Duration
}

func (s slowCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	time.Sleep(s.delay)
	return s.Cache.GetInformer(ctx, obj, opts...)
}

func TestOwnSourceReturnsWhenAFailedStartIsRepeated(t *testing.T) {
	withOperator(t, "with the manager's context", false, func(o *operator) {
		c := observe(o)
		c.watch(o.kind(o.mgr.GetCache()))
		o.server.Refuse("configmaps", apierrors.NewServiceUnavailable("down"))
		o.must(o.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			o.must(c.Start(ctx))
			o.server.Refuse("configmaps", nil)
			return c.Start(ctx)
		})))
		o.start()
		started := make(chan struct{}, 2)

		c.watch(source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			started <- struct{}{}
			return nil
		}))
		time.Sleep(time.Hour)

		expect.Equal(o, "starts of the source", len(started), 2)
	})
}

// detached starts its controller in a goroutine, and returns.
type detached struct {
	controller.Controller
	operator *operator
	ctx      context.Context
}

func (d detached) Start(context.Context) error {
	d.operator.run(d.ctx, d.Controller)
	return nil
}

func TestControllerOutlastsItsRunnable(t *testing.T) {
	withOperator(t, "StallCheck", false, func(o *operator) {
		ctx, stop := context.WithCancel(o.Context())
		defer stop()
		hangs := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			<-ctx.Done()
			return reconcile.Result{}, nil
		})
		c, err := controller.NewUnmanaged("detached", controller.Options{Reconciler: hangs, Logger: o.mgr.GetLogger()})
		o.must(err)
		o.must(c.Watch(o.kind(o.remote(ctx))))
		o.must(o.mgr.Add(detached{c, o, ctx}))
		o.start()
		finishAnother := func() { o.must(o.mgr.Add(manager.RunnableFunc(func(context.Context) error { return nil }))) }
		finishAnother()
		time.Sleep(time.Hour)

		if err := manager.StallCheck(o.mgr, time.Minute)(&http.Request{}); err == nil {
			o.Error("the check passes, want an error for the reconcile that hangs")
		}

		stop()
		time.Sleep(time.Minute)
		finishAnother()
		expect.Equal(o, "kept after the controller has stopped", o.kept(), nil)
	})
}

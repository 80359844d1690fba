// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	fcache "k8s.io/client-go/tools/cache/testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// addition adds something to an operator, and ends it when ctx ends.
type addition func(ctx context.Context, o *operator)

// finiteSources are watches that can never deliver again after their end.
var finiteSources = map[string]addition{
	"Kind, the cache stops":       func(ctx context.Context, o *operator) { o.watch(o.kind(o.remote(ctx))) },
	"Kind, a wrapped cache stops": func(ctx context.Context, o *operator) { o.watch(o.kind(struct{ cache.Cache }{o.remote(ctx)})) },
	"Kind, a cache of two namespaces stops": func(ctx context.Context, o *operator) {
		c := o.cluster(map[string]cache.Config{"ns": {}, "other": {}})
		o.run(ctx, c)
		o.watch(o.kind(c.GetCache()))
	},
	"OptionalKind that is missing, the cache stops": func(ctx context.Context, o *operator) {
		o.watch(source.OptionalKind[client.Object](o.remote(ctx), &corev1.LimitRange{}, o.handler()))
	},
	"Informer, the cache stops": func(ctx context.Context, o *operator) {
		o.watch(&source.Informer{Informer: o.informer(o.remote(ctx)), Handler: o.handler()})
	},
	"Informer of client-go, it stops": func(ctx context.Context, o *operator) {
		objects := fcache.NewFakeControllerSource()
		context.AfterFunc(ctx, objects.Broadcaster.Shutdown)
		informer := toolscache.NewSharedIndexInformer(objects, &corev1.ConfigMap{}, 0, nil)
		go informer.RunWithContext(ctx)
		o.watch(&source.Informer{Informer: informer, Handler: o.handler()})
	},
	"Channel, it is closed": func(ctx context.Context, o *operator) {
		events := make(chan event.GenericEvent)
		o.watch(source.Channel(events, o.handler()))
		context.AfterFunc(ctx, func() { close(events) })
	},
	"Until, its context ends":     func(ctx context.Context, o *operator) { o.watch(source.Until(ctx, o.kind(o.remote(ctx)))) },
	"Until, only the cache stops": func(ctx context.Context, o *operator) { o.watch(source.Until(o.Context(), o.kind(o.remote(ctx)))) },
	"Until of a Func, its context ends": func(ctx context.Context, o *operator) {
		o.watch(source.Until(ctx, source.Func(o.kind(o.remote(ctx)).Start)))
	},
}

// otherAdditions are the rest of what a running manager, controller or cache accepts and can end.
var otherAdditions = map[string]addition{
	"Kind, the cache stops before it has listed": func(ctx context.Context, o *operator) {
		o.server.Refuse("configmaps", apierrors.NewServiceUnavailable("down"))
		o.watch(o.kind(o.remote(ctx)))
	},
	"Kind, RemoveInformer": func(ctx context.Context, o *operator) {
		o.watch(o.kind(o.mgr.GetCache()))
		context.AfterFunc(ctx, o.removeInformer)
	},
	"Informer, RemoveInformer": func(ctx context.Context, o *operator) {
		o.watch(&source.Informer{Informer: o.informer(o.mgr.GetCache()), Handler: o.handler()})
		context.AfterFunc(ctx, o.removeInformer)
	},

	"runnable of the leader": func(ctx context.Context, o *operator) { o.must(o.mgr.Add(ownContext{ctx, o.cluster(nil)})) },
	"runnable of every replica": func(ctx context.Context, o *operator) {
		o.must(o.mgr.Add(everyReplica{ownContext{ctx, o.cluster(nil)}}))
	},
	"runnable with a warm-up":    func(ctx context.Context, o *operator) { o.must(o.mgr.Add(warming{ownContext{ctx, o.cluster(nil)}})) },
	"runnable that is a cluster": func(ctx context.Context, o *operator) { o.must(o.mgr.Add(ownCluster{o.cluster(nil), ctx})) },
	"unmanaged controller": func(ctx context.Context, o *operator) {
		c, err := controller.NewUnmanaged("unmanaged", controller.Options{Reconciler: o, Logger: logr.Discard()})
		o.must(err)
		o.must(c.Watch(o.kind(o.remote(ctx))))
		o.must(o.mgr.Add(ownContext{ctx, c}))
	},

	"informer of a read, RemoveInformer": func(ctx context.Context, o *operator) {
		o.must(o.mgr.GetClient().List(ctx, &corev1.ConfigMapList{}))
		context.AfterFunc(ctx, o.removeInformer)
	},
	"index, RemoveInformer": func(ctx context.Context, o *operator) {
		values := follow(o, "an index function", &[]string{"a"})
		o.must(o.mgr.GetCache().IndexField(ctx, &corev1.ConfigMap{}, "field", func(client.Object) []string { return *values }))
		context.AfterFunc(ctx, o.removeInformer)
	},
	"event handler, RemoveEventHandler": func(ctx context.Context, o *operator) {
		informer, err := o.mgr.GetCache().GetInformer(ctx, &corev1.Pod{})
		o.must(err)
		registration, err := informer.AddEventHandler(follow(o, "a handler", &toolscache.ResourceEventHandlerFuncs{}))
		o.must(err)
		context.AfterFunc(ctx, func() { o.must(informer.RemoveEventHandler(registration)) })
	},
}

// ownContext runs a runnable until a context other than the manager's ends.
type ownContext struct {
	ctx   context.Context
	inner manager.Runnable
}

func (r ownContext) Start(context.Context) error { return r.inner.Start(r.ctx) }

type everyReplica struct{ manager.Runnable }

func (everyReplica) NeedLeaderElection() bool { return false }

type warming struct{ manager.Runnable }

func (warming) Warmup(context.Context) error { return nil }

type ownCluster struct {
	cluster.Cluster
	ctx context.Context
}

func (c ownCluster) Start(context.Context) error { return c.Cluster.Start(c.ctx) }

func TestWhatHasEndedIsReleased(t *testing.T) {
	for _, table := range []map[string]addition{finiteSources, otherAdditions} {
		for name, add := range table {
			withOperator(t, name, false, func(o *operator) {
				o.watch(source.Kind[client.Object](o.mgr.GetCache(), &corev1.Pod{}, &handler.EnqueueRequestForObject{}))
				o.start()
				before := goleak.IgnoreCurrent()
				ctx, end := context.WithCancel(o.Context())
				add(ctx, o)
				if len(o.kept()) == 0 {
					o.Error("nothing is kept before the end, so the case shows nothing")
				}

				end()

				expect.Equal(o, "kept after the end", o.kept(), nil)
				expect.ErrorIs(o, "goroutines", goleak.Find(before), nil)
			})
		}
	}
}

func TestLeadsAgainWithoutAnEndedSource(t *testing.T) {
	for when, history := range map[string]func(o *operator, add, end func()){
		"before the start": func(o *operator, add, end func()) {
			add()
			end()
			time.Sleep(time.Minute)
			o.start()
			o.outage(func() {})
		},
		"of the setup":      func(o *operator, add, end func()) { add(); o.start(); end(); o.outage(func() {}) },
		"while leading":     func(o *operator, add, end func()) { o.start(); add(); end(); o.outage(func() {}) },
		"during the outage": func(o *operator, add, end func()) { o.start(); add(); o.outage(end) },
	} {
		for name, add := range finiteSources {
			withOperator(t, when+"/"+name, true, func(o *operator) {
				o.server.Put(&corev1.Pod{ObjectMeta: configMap("a").ObjectMeta})
				o.watch(source.Kind[client.Object](o.mgr.GetCache(), &corev1.Pod{}, &handler.EnqueueRequestForObject{}))
				ctx, end := context.WithCancel(o.Context())

				history(o, func() { add(ctx, o); time.Sleep(time.Second) }, end)

				expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), 1)
				expect.Equal(o, "kept", o.kept(), nil)
			})
		}
	}
}

func TestWhichWatchesStartAgain(t *testing.T) {
	remove := func(o *operator) {
		time.Sleep(time.Second)
		o.removeInformer()
		time.Sleep(time.Second)
	}
	for name, c := range map[string]struct {
		history    func(o *operator, src source.Source)
		reconciles int32
	}{
		"a later one":             {func(o *operator, src source.Source) { o.start(); o.watch(src) }, 1},
		"a later Func":            {func(o *operator, src source.Source) { o.start(); o.watch(source.Func(src.Start)) }, 1},
		"a later one, removed":    {func(o *operator, src source.Source) { o.start(); o.watch(src); remove(o) }, 0},
		"removed and added again": {func(o *operator, src source.Source) { o.start(); o.watch(src); remove(o); o.watch(src) }, 1},
		"a later one, removed during an outage": {func(o *operator, src source.Source) {
			o.start()
			o.watch(src)
			o.outage(o.removeInformer)
		}, 1},
		"of the setup, removed": {func(o *operator, src source.Source) {
			o.watch(src)
			o.start()
			remove(o)
			expect.Equal(o, "kept", o.kept(), []string{"a handler"})
		}, 1},
	} {
		withOperator(t, name, true, func(o *operator) {
			c.history(o, o.kind(o.mgr.GetCache()))

			o.outage(func() {})

			expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), c.reconciles)
		})
	}
}

func TestClusterOfEveryReplicaIsNotStartedAgain(t *testing.T) {
	withOperator(t, "stand-down", true, func(o *operator) {
		ctx, end := context.WithCancel(o.Context())
		o.start()
		o.must(o.mgr.Add(everyReplica{ownContext{ctx, o.cluster(nil)}}))

		o.outage(end)

		expect.Equal(o, "kept", o.kept(), nil)
	})
}

func TestStoppedCacheBehindAUsersSource(t *testing.T) {
	withOperator(t, "leads again", true, func(o *operator) {
		ctx, end := context.WithCancel(o.Context())
		o.watch(struct{ source.SyncingSource }{o.kind(o.remote(ctx))})
		o.watch(o.kind(o.mgr.GetCache()))
		o.start()

		o.outage(end)

		expect.Equal(o, "reconciles in the second term", o.reconciles.Load(), 1)
	})
}

func TestClosedChannelDeliversItsLastEvents(t *testing.T) {
	withOperator(t, "to two slow watches", false, func(o *operator) {
		var handled atomic.Int32
		events := make(chan event.GenericEvent)
		src := source.Channel(events, handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
			time.Sleep(time.Second)
			handled.Add(1)
			return nil
		}))
		o.watch(src)
		o.watch(src)
		o.start()

		for range 50 {
			events <- event.GenericEvent{Object: configMap("a")}
		}
		close(events)
		time.Sleep(time.Minute)

		expect.Equal(o, "events handled", handled.Load(), 100)
	})
}

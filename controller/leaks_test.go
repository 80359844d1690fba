// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// An operator that adds and removes clusters at run time must not leak memory or goroutines. These
// tests add something to a manager or its controller, and end it. Then op.stillInMemory lists the
// handlers and cached ConfigMaps that the garbage collector cannot free.

package controller_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	fcache "k8s.io/client-go/tools/cache/testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// Whatever is added to a running operator leaves nothing behind once it has ended.
func TestWhatHasEndedIsReleased(t *testing.T) {
	for _, cases := range []map[string]addUntilDone{finiteWatches, interruptedWatches, finiteRunnables, cacheUses} {
		for name, add := range cases {
			runInVirtualTime(t, name, func(t *testing.T) {
				op := newOperator(t, exitOnLeaseLoss)
				op.mustWatch(podSource(op.mgr.GetCache()))
				op.startManager()
				earlierGoroutines := goleak.IgnoreCurrent()
				ctx, end := context.WithCancel(t.Context())
				add(ctx, op)
				if len(op.stillInMemory()) == 0 {
					t.Error("nothing is in memory before the end, so this case cannot detect a leak")
				}

				end()

				expect.Equal(t, "in memory after the end", op.stillInMemory(), nil)
				expect.ErrorIs(t, "leaked goroutines", goleak.Find(earlierGoroutines), nil)
			})
		}
	}
}

// No matter when a watch has ended, the next leadership term frees it and runs the other watches.
func TestLeadsAgainWithoutAnEndedSource(t *testing.T) {
	firstTerms := map[string]func(op *operator, addWatch, endWatch func()){
		"added and ended before the start": func(op *operator, addWatch, endWatch func()) {
			addWatch()
			endWatch()
			time.Sleep(time.Minute)
			op.startManager()
			op.loseLeadership()
		},
		"added before the start, ended while leading": func(op *operator, addWatch, endWatch func()) {
			addWatch()
			op.startManager()
			endWatch()
			op.loseLeadership()
		},
		"added and ended while leading": func(op *operator, addWatch, endWatch func()) {
			op.startManager()
			addWatch()
			endWatch()
			op.loseLeadership()
		},
		"added while leading, ended afterwards": func(op *operator, addWatch, endWatch func()) {
			op.startManager()
			addWatch()
			op.loseLeadership()
			endWatch()
		},
	}
	for timing, runFirstTerm := range firstTerms {
		for name, add := range finiteWatches {
			runInVirtualTime(t, timing+"/"+name, func(t *testing.T) {
				op := newOperator(t, standDownOnLeaseLoss)
				op.server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}})
				op.mustWatch(podSource(op.mgr.GetCache()))
				ctx, endWatch := context.WithCancel(t.Context())
				addWatch := func() {
					add(ctx, op)
					time.Sleep(time.Second) // let it sync
				}
				runFirstTerm(op, addWatch, endWatch)

				op.regainLeadership()

				expect.Equal(t, "reconciles in the second term (the Pod)", op.reconciles.Load(), 1)
				expect.Equal(t, "still in memory", op.stillInMemory(), nil)
			})
		}
	}
}

// A runnable that needs no leader election is not kept for the next term. If the manager started
// this cluster twice, it would return an error, which startManager reports.
func TestClusterOfEveryReplicaIsNotStartedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, standDownOnLeaseLoss)
		ctx, stopCluster := context.WithCancel(t.Context())
		op.startManager()
		op.mustAdd(withoutLeaderElection{runUntilDone{ctx, op.newCluster()}})

		op.loseLeadership()
		stopCluster()
		op.regainLeadership()

		expect.Equal(t, "still in memory", op.stillInMemory(), nil)
	})
}

// An addUntilDone adds something to an operator, and ends it when ctx is done.
type addUntilDone func(ctx context.Context, op *operator)

// finiteWatches can never deliver an event again once they have ended.
var finiteWatches = map[string]addUntilDone{
	"Kind whose cache stops": func(ctx context.Context, op *operator) {
		op.mustWatch(op.configMapSource(op.startCache(ctx)))
	},
	"Kind whose wrapped cache stops": func(ctx context.Context, op *operator) {
		op.mustWatch(op.configMapSource(wrappedCache{op.startCache(ctx)}))
	},
	"Kind whose cache of two namespaces stops": func(ctx context.Context, op *operator) {
		twoNamespaces := op.startCache(ctx, func(o *cluster.Options) {
			o.Cache.DefaultNamespaces = map[string]cache.Config{"ns": {}, "other": {}}
		})
		op.mustWatch(op.configMapSource(twoNamespaces))
	},
	"missing OptionalKind whose cache stops": func(ctx context.Context, op *operator) {
		var notInstalled client.Object = &corev1.LimitRange{}
		op.mustWatch(source.OptionalKind(op.startCache(ctx), notInstalled, op.newHandler()))
	},
	"Informer whose cache stops": func(ctx context.Context, op *operator) {
		op.mustWatch(op.sourceOfType(viaInformer, op.startCache(ctx)))
	},
	"client-go Informer that stops": func(ctx context.Context, op *operator) {
		objects := fcache.NewFakeControllerSource()
		context.AfterFunc(ctx, objects.Broadcaster.Shutdown)
		informer := toolscache.NewSharedIndexInformer(objects, &corev1.ConfigMap{}, 0, nil)
		go informer.RunWithContext(ctx)
		op.mustWatch(&source.Informer{Informer: informer, Handler: op.newHandler()})
	},
	"Channel that is closed": func(ctx context.Context, op *operator) {
		events := make(chan event.GenericEvent)
		op.mustWatch(source.Channel(events, op.newHandler()))
		context.AfterFunc(ctx, func() { close(events) })
	},
	"Until whose context ends": func(ctx context.Context, op *operator) {
		src := op.configMapSource(op.startCache(ctx))
		op.mustWatch(source.Until(ctx, src))
	},
	"Until whose cache stops before its context ends": func(ctx context.Context, op *operator) {
		src := op.configMapSource(op.startCache(ctx))
		op.mustWatch(source.Until(op.t.Context(), src))
	},
	"Until of a Func whose context ends": func(ctx context.Context, op *operator) {
		src := op.sourceOfType(viaFunc, op.startCache(ctx))
		op.mustWatch(source.Until(ctx, src))
	},
}

// interruptedWatches end before they have synced, or lose their informer while the cache runs.
var interruptedWatches = map[string]addUntilDone{
	"Kind whose cache stops before it has listed": func(ctx context.Context, op *operator) {
		op.server.Refuse("configmaps", apierrors.NewServiceUnavailable("down"))
		op.mustWatch(op.configMapSource(op.startCache(ctx)))
	},
	"Kind whose informer is removed": func(ctx context.Context, op *operator) {
		op.mustWatch(op.configMapSource(op.mgr.GetCache()))
		context.AfterFunc(ctx, op.removeConfigMapInformer)
	},
	"Informer that is removed": func(ctx context.Context, op *operator) {
		op.mustWatch(op.sourceOfType(viaInformer, op.mgr.GetCache()))
		context.AfterFunc(ctx, op.removeConfigMapInformer)
	},
}

// finiteRunnables return from Start while the manager keeps running. Each refers to a cache.
var finiteRunnables = map[string]addUntilDone{
	"runnable with leader election": func(ctx context.Context, op *operator) {
		op.mustAdd(runUntilDone{ctx, op.newCluster()})
	},
	"runnable without leader election": func(ctx context.Context, op *operator) {
		op.mustAdd(withoutLeaderElection{runUntilDone{ctx, op.newCluster()}})
	},
	"runnable with a warm-up": func(ctx context.Context, op *operator) {
		op.mustAdd(withWarmup{runUntilDone{ctx, op.newCluster()}})
	},
	"runnable that is a cluster": func(ctx context.Context, op *operator) {
		op.mustAdd(clusterUntilDone{ctx, op.newCluster()})
	},
	"unmanaged controller": func(ctx context.Context, op *operator) {
		c, err := controller.NewUnmanaged("unmanaged", controller.Options{Reconciler: op, Logger: logr.Discard()})
		must(op.t, err)
		must(op.t, c.Watch(op.configMapSource(op.startCache(ctx))))
		op.mustAdd(runUntilDone{ctx, c})
	},
}

// cacheUses add something to the manager's cache without a controller.
var cacheUses = map[string]addUntilDone{
	"read whose informer is removed": func(ctx context.Context, op *operator) {
		must(op.t, op.mgr.GetClient().List(ctx, &corev1.ConfigMapList{}))
		context.AfterFunc(ctx, op.removeConfigMapInformer)
	},
	"index whose informer is removed": func(ctx context.Context, op *operator) {
		values := trackMemory(op, "an index function", &[]string{"a"})
		index := func(client.Object) []string { return *values }
		must(op.t, op.mgr.GetCache().IndexField(ctx, &corev1.ConfigMap{}, "field", index))
		context.AfterFunc(ctx, op.removeConfigMapInformer)
	},
	"event handler that is removed": func(ctx context.Context, op *operator) {
		informer, err := op.mgr.GetCache().GetInformer(ctx, &corev1.Pod{})
		must(op.t, err)
		trackedHandler := trackMemory(op, "a handler", &toolscache.ResourceEventHandlerFuncs{})
		registration, err := informer.AddEventHandler(trackedHandler)
		must(op.t, err)
		context.AfterFunc(ctx, func() { must(op.t, informer.RemoveEventHandler(registration)) })
	},
}

// podSource is the watch that stays. stillInMemory tracks neither its handler nor its objects.
func podSource(from cache.Cache) source.Source {
	return source.Kind[client.Object](from, &corev1.Pod{}, &handler.EnqueueRequestForObject{})
}

// runUntilDone runs a runnable with ctx instead of the manager's context.
type runUntilDone struct {
	ctx   context.Context
	inner manager.Runnable
}

func (r runUntilDone) Start(context.Context) error { return r.inner.Start(r.ctx) }

// clusterUntilDone is like runUntilDone, but the manager still recognizes it as a cluster.
type clusterUntilDone struct {
	ctx context.Context
	cluster.Cluster
}

func (c clusterUntilDone) Start(context.Context) error { return c.Cluster.Start(c.ctx) }

type withoutLeaderElection struct{ manager.Runnable }

func (withoutLeaderElection) NeedLeaderElection() bool { return false }

type withWarmup struct{ manager.Runnable }

func (withWarmup) Warmup(context.Context) error { return nil }

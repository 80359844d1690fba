// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// operator is a manager with leader election and one controller. Its server has one ConfigMap.
type operator struct {
	*testing.T
	server     *servertest.Server
	lock       *fake.BoardLock
	mgr        manager.Manager
	controller controller.Controller
	reconciles atomic.Int32

	mu       sync.Mutex
	followed []func() (what string, kept bool)
}

// withOperator runs a test in virtual time. The manager is not started.
func withOperator(t *testing.T, name string, standDown bool, test func(*operator)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			o := &operator{T: t, server: servertest.New(), lock: (&fake.Board{}).Lock("a")}
			o.server.Put(configMap("a"))
			options := manager.Options{
				Logger: logr.Discard(), Cache: o.cacheOptions(),
				LeaderElection: true, LeaderElectionResourceLockInterface: o.lock, LeaderElectionStandDown: standDown,
			}
			options.Metrics.BindAddress = "0"
			var err error
			o.mgr, err = manager.New(o.server.Config(), options)
			o.must(err)
			o.controller, err = controller.New("operator", o.mgr, controller.Options{Reconciler: o})
			o.must(err)

			test(o)
		})
	})
}

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
}

func (o *operator) Reconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	o.reconciles.Add(1)
	return reconcile.Result{}, nil
}

func (o *operator) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// start runs the manager until the test ends, and fails the test if it returns an error.
func (o *operator) start() {
	ended := make(chan error, 1)
	go func() { ended <- o.mgr.Start(o.Context()) }()
	o.Cleanup(func() { expect.ErrorIs(o, "Start of the manager", <-ended, nil) })
	time.Sleep(time.Minute)
}

// outage makes the manager lose its lease, calls meanwhile, and outlasts the CacheSyncTimeout.
func (o *operator) outage(meanwhile func()) {
	o.lock.Fail(errors.New("partition"))
	time.Sleep(time.Minute)
	meanwhile()
	time.Sleep(time.Minute)
	o.reconciles.Store(0)
	o.lock.Fail(nil)
	time.Sleep(5 * time.Minute)
}

// follow lets kept report whether p is reachable.
func follow[T any](o *operator, what string, p *T) *T {
	w := weak.Make(p)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.followed = append(o.followed, func() (string, bool) { return what, w.Value() != nil })
	return p
}

// kept names what is followed and still reachable.
func (o *operator) kept() (all []string) {
	time.Sleep(time.Minute)
	o.server.Forget() // requests hold their contexts
	runtime.GC()
	runtime.GC() // a sync.Pool outlasts one
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, check := range o.followed {
		if what, kept := check(); kept {
			all = append(all, what)
		}
	}
	return all
}

// cacheOptions are those of a cache whose objects are followed.
func (o *operator) cacheOptions() cache.Options {
	return cache.Options{Logger: logr.Discard(), DefaultPacked: new(false), DefaultTransform: func(obj any) (any, error) {
		if typed, ok := obj.(*corev1.ConfigMap); ok {
			follow(o, "a cached object", typed)
		}
		return obj, nil
	}}
}

// handler returns an event handler that is followed.
func (o *operator) handler() handler.EventHandler {
	key := follow(o, "a handler", &reconcile.Request{})
	return handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request { return []reconcile.Request{*key} })
}

func (o *operator) watch(src source.Source) { o.must(o.controller.Watch(src)) }

func (o *operator) kind(from cache.Cache) source.SyncingSource {
	return source.Kind[client.Object](from, &corev1.ConfigMap{}, o.handler())
}

func (o *operator) informer(from cache.Cache) cache.Informer {
	informer, err := from.GetInformer(o.Context(), &corev1.ConfigMap{}, cache.BlockUntilSynced(false))
	o.must(err)
	return informer
}

func (o *operator) removeInformer() {
	o.must(o.mgr.GetCache().RemoveInformer(o.Context(), &corev1.ConfigMap{}))
}

// cluster returns another cluster that caches ConfigMaps once it is started.
func (o *operator) cluster(namespaces map[string]cache.Config) cluster.Cluster {
	c, err := cluster.New(o.server.Config(), func(options *cluster.Options) {
		options.Logger, options.Cache = logr.Discard(), o.cacheOptions()
		options.Cache.DefaultNamespaces = namespaces
	})
	o.must(err)
	o.informer(c.GetCache())
	return c
}

// run starts r outside the manager.
func (o *operator) run(ctx context.Context, r manager.Runnable) {
	go func() { expect.ErrorIs(o, "Start", r.Start(ctx), nil) }()
}

// remote returns the cache of another cluster, which runs until ctx ends.
func (o *operator) remote(ctx context.Context) cache.Cache {
	c := o.cluster(nil)
	o.run(ctx, c)
	return c.GetCache()
}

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

// operator is a fixture: a manager with leader election and one controller, connected to an
// in-memory API server that holds the ConfigMap ns/a.
//
// Use it in the virtual time of synctest. There, sleeping for a minute costs nothing and lets all
// background work finish.
type operator struct {
	t          *testing.T
	server     *servertest.Server
	leaderLock *fake.BoardLock
	mgr        manager.Manager
	controller controller.Controller
	reconciles atomic.Int32

	mu      sync.Mutex
	tracked []trackedValue
}

// onLeaseLoss is what a manager does when it loses its leadership.
type onLeaseLoss int

const (
	exitOnLeaseLoss      onLeaseLoss = iota // the default: Start returns
	standDownOnLeaseLoss                    // stop the controllers, and restart them if re-elected
)

// newOperator returns an operator that has no watches and is not started.
func newOperator(t *testing.T, mode onLeaseLoss) *operator {
	op := &operator{t: t, server: servertest.New(), leaderLock: (&fake.Board{}).Lock("a")}
	op.server.Put(configMap("a"))
	options := manager.Options{
		Logger:                              logr.Discard(),
		Cache:                               op.cacheOptions(),
		LeaderElection:                      true,
		LeaderElectionResourceLockInterface: op.leaderLock,
		LeaderElectionStandDown:             mode == standDownOnLeaseLoss,
	}
	options.Metrics.BindAddress = "0" // no metrics server

	var err error
	op.mgr, err = manager.New(op.server.Config(), options)
	must(t, err)
	op.controller, err = controller.New("operator", op.mgr, controller.Options{Reconciler: op})
	must(t, err)
	return op
}

// Reconcile only counts its calls.
func (op *operator) Reconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	op.reconciles.Add(1)
	return reconcile.Result{}, nil
}

// startManager runs the manager until the test ends, and gives it a minute to become the leader.
func (op *operator) startManager() {
	result := make(chan error, 1)
	go func() { result <- op.mgr.Start(op.t.Context()) }()
	op.t.Cleanup(func() { expect.ErrorIs(op.t, "Start of the manager", <-result, nil) })
	time.Sleep(time.Minute)
}

// loseLeadership makes the lock fail, and waits until the lease has expired.
func (op *operator) loseLeadership() {
	op.leaderLock.Fail(errors.New("partition"))
	time.Sleep(time.Minute)
}

// regainLeadership begins a new leadership term, in which reconciles are counted from zero.
func (op *operator) regainLeadership() {
	time.Sleep(time.Minute) // let the test's last step take effect first
	op.reconciles.Store(0)
	op.leaderLock.Fail(nil)
	time.Sleep(5 * time.Minute) // longer than CacheSyncTimeout
}

func (op *operator) mustWatch(src source.Source) { must(op.t, op.controller.Watch(src)) }
func (op *operator) mustAdd(r manager.Runnable)  { must(op.t, op.mgr.Add(r)) }

// newHandler returns a handler that maps every event to one key. stillInMemory tracks it.
func (op *operator) newHandler() handler.EventHandler {
	key := trackMemory(op, "a handler", &reconcile.Request{})
	return handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{*key}
	})
}

// configMapSource returns a source of the ConfigMaps in a cache. Each start causes one reconcile.
func (op *operator) configMapSource(from cache.Cache) source.SyncingSource {
	return source.Kind[client.Object](from, &corev1.ConfigMap{}, op.newHandler())
}

// configMapInformer gets or creates the informer, without waiting for it to sync.
func (op *operator) configMapInformer(from cache.Cache) cache.Informer {
	informer, err := from.GetInformer(op.t.Context(), &corev1.ConfigMap{}, cache.BlockUntilSynced(false))
	must(op.t, err)
	return informer
}

// removeConfigMapInformer removes the informer from the manager's cache.
func (op *operator) removeConfigMapInformer() {
	must(op.t, op.mgr.GetCache().RemoveInformer(op.t.Context(), &corev1.ConfigMap{}))
}

// newCluster returns another cluster for the same server. Once started, it caches ConfigMaps.
func (op *operator) newCluster(opts ...cluster.Option) cluster.Cluster {
	defaults := func(o *cluster.Options) { o.Logger, o.Cache = logr.Discard(), op.cacheOptions() }
	c, err := cluster.New(op.server.Config(), append([]cluster.Option{defaults}, opts...)...)
	must(op.t, err)
	op.configMapInformer(c.GetCache())
	return c
}

// startCache returns the cache of a new cluster, which runs outside the manager until ctx ends.
func (op *operator) startCache(ctx context.Context, opts ...cluster.Option) cache.Cache {
	c := op.newCluster(opts...)
	op.startInBackground(ctx, c)
	return c.GetCache()
}

// startInBackground runs r outside the manager, and fails the test if it returns an error.
func (op *operator) startInBackground(ctx context.Context, r manager.Runnable) {
	go func() { expect.ErrorIs(op.t, "Start", r.Start(ctx), nil) }()
}

// cacheOptions configures a cache so that stillInMemory tracks its ConfigMaps.
func (op *operator) cacheOptions() cache.Options {
	return cache.Options{
		Logger:        logr.Discard(),
		DefaultPacked: new(false), // store the tracked object itself, not its encoding
		DefaultTransform: func(obj any) (any, error) {
			if typed, ok := obj.(*corev1.ConfigMap); ok {
				trackMemory(op, "a cached object", typed)
			}
			return obj, nil
		},
	}
}

// trackedValue refers to a value without keeping it from the garbage collector.
type trackedValue struct {
	description string
	isReachable func() bool
}

// trackMemory returns p, and makes stillInMemory list description as long as p is reachable.
func trackMemory[T any](op *operator, description string, p *T) *T {
	weakPointer := weak.Make(p)
	isReachable := func() bool { return weakPointer.Value() != nil }

	op.mu.Lock()
	defer op.mu.Unlock()
	op.tracked = append(op.tracked, trackedValue{description, isReachable})
	return p
}

// stillInMemory waits a minute, collects garbage, and describes the tracked values that survive.
func (op *operator) stillInMemory() (descriptions []string) {
	time.Sleep(time.Minute)
	op.server.Forget() // recorded requests refer to their contexts
	runtime.GC()
	runtime.GC() // the contents of a sync.Pool survive one collection

	op.mu.Lock()
	defer op.mu.Unlock()
	for _, value := range op.tracked {
		if value.isReachable() {
			descriptions = append(descriptions, value.description)
		}
	}
	return descriptions
}

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
}

// runInVirtualTime is t.Run with synctest.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

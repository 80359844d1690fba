// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

func TestCacheStartsAndStopsOnce(t *testing.T) {
	within(t, func(t *testing.T) {
		log, r := logged(), prepare(t, cache.Options{}, configMap("a", "m"))
		r.want(r.cache.(interface{ NeedLeaderElection() bool }).NeedLeaderElection(), false)
		r.want(r.cache.WaitForCacheSync(r.timeout(time.Second)), false)
		configMaps, pods := r.informer(cm("", "")), r.informer(&corev1.Pod{})
		r.handle(configMaps, toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) { time.Sleep(3 * time.Second) }})
		r.want(r.cost(func() { r.must(r.cache.Start(r.timeout(time.Second))) }), "3s") // it waits for the handler
		r.want([]bool{configMaps.HasSynced(), pods.HasSynced(), configMaps.IsStopped(), pods.IsStopped()}, "[true true true true]")
		r.want(log(), "")
		r.want(r.series("objects"), "[]")
		r.wantErrors("already started", r.cache.Start(r.timeout(time.Second)))
		for range 2 {
			r.wantErrors("was stopped", r.cache.List(t.Context(), &corev1.NodeList{}))
			r.wantErrors("was stopped", r.cache.IndexField(t.Context(), cm("", ""), "node", node))
		}
		r.wantErrors("was stopped", errorOf(r.cache.GetInformer(t.Context(), &corev1.Event{}, cache.BlockUntilSynced(false))))
	})
}

func TestWaitForCacheSyncWaitsForEveryInformer(t *testing.T) {
	for _, removed := range []bool{true, false} {
		within(t, func(t *testing.T) {
			r := prepare(t, inAAndB)
			r.failIn("pods", "b")
			for _, form := range everyForm {
				r.informer(newObject(form, "", ""))
			}
			pods, ended := r.informer(&corev1.Pod{}), make(chan error, 1)
			registration, running := r.handle(pods, new(eventLog).handler()), r.timeout(10*time.Second)
			go func() { ended <- r.cache.Start(running) }()
			for range 20 { // the order of the kinds is random
				r.want(r.cache.WaitForCacheSync(r.timeout(time.Millisecond)), false)
			}
			r.wantErrors("out of order", lastError(pods))
			if removed {
				time.AfterFunc(time.Second, func() { r.must(r.cache.RemoveInformer(t.Context(), &corev1.Pod{})) })
			}
			r.want(r.cache.WaitForCacheSync(t.Context()), removed)
			r.must(<-ended)
			synctest.Wait()
			r.want(pods.HasSynced() || registration.HasSynced(), false)
		})
	}
}

func TestInformerInUseIsNotStopped(t *testing.T) {
	for name, use := range map[string]func(r *rig){
		"Get":         func(r *rig) { r.get("b", "m") },
		"List":        func(r *rig) { r.list(client.InNamespace("b")) },
		"GetInformer": func(r *rig) { r.informer(cm("", "")) },
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, cache.Options{DefaultNamespaces: inAAndB.DefaultNamespaces, StopUnusedInformersAfter: time.Minute})
				r.failIn("nodes", "")
				used, unused := r.informer(cm("", "")), r.informer(&corev1.Pod{})
				unlisted := r.informer(&corev1.Node{}, cache.BlockUntilSynced(false))
				stopped := func() []bool { return []bool{used.IsStopped(), unused.IsStopped(), unlisted.IsStopped()} }
				time.Sleep(65 * time.Second)
				use(r)
				time.Sleep(time.Minute)
				r.want(stopped(), "[false true false]")
				time.Sleep(10 * time.Second)
				r.want(stopped(), "[true true false]")
			})
		})
	}
}

func TestEveryInformerStopsIfTheContextHasEndedBeforeStart(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, inAAndB)
		configMaps, pods := r.informer(cm("", "")), r.informer(&corev1.Pod{})
		r.must(r.cache.Start(r.timeout(0)))
		r.want([]bool{configMaps.IsStopped(), pods.IsStopped()}, "[true true]")
		r.want(r.cost(func() {
			r.want(r.cache.WaitForCacheSync(r.timeout(time.Hour)), false)
			r.wantErrors("was stopped", r.cache.List(t.Context(), &corev1.ConfigMapList{}), r.cache.List(t.Context(), &corev1.PodList{}))
		}), "0s")
	})
}

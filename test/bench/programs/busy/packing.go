// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// resyncPeriod is long enough for one resync to end before the next begins.
const resyncPeriod = 3 * time.Second

func inMilliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// measureConcurrentLists lets four workers list all Apps several times, and returns the time of the
// slowest List. kind is an empty App, either typed or unstructured.
func measureConcurrentLists(ctx context.Context, mgr ctrl.Manager, kind client.Object) (probe.Figures, error) {
	const workers, rounds = 4, 5
	start(ctx, mgr)
	if _, err := mgr.GetCache().GetInformer(ctx, kind); err != nil {
		return nil, err
	}

	var running sync.WaitGroup
	slowest, errs := make([]time.Duration, workers), make([]error, workers)
	for worker := range workers {
		running.Go(func() {
			for range rounds {
				began := time.Now()
				errs[worker] = errors.Join(errs[worker], listApps(ctx, mgr.GetCache(), kind))
				slowest[worker] = max(slowest[worker], time.Since(began))
			}
		})
	}
	running.Wait()
	return probe.Figures{probe.Start: inMilliseconds(slices.Max(slowest))}, errors.Join(errs...)
}

func listApps(ctx context.Context, reader client.Reader, kind client.Object) error {
	var list client.ObjectList = &workload.AppList{}
	if _, isUnstructured := kind.(*unstructured.Unstructured); isUnstructured {
		list = &unstructured.UnstructuredList{}
		list.GetObjectKind().SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	}
	return listExpecting(ctx, reader, workload.ManyApps, list)
}

// measureRelist breaks the watch of pods that have a field index, and returns the time of the
// slowest Get until the cache holds the new list.
func measureRelist(ctx context.Context, mgr ctrl.Manager, server string) (probe.Figures, error) {
	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	if err := mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "node", nodeOf); err != nil {
		return nil, err
	}
	relisted := make(chan struct{})
	if err := startWithPodHandler(ctx, mgr, toolscache.ResourceEventHandlerFuncs{DeleteFunc: func(any) { close(relisted) }}); err != nil {
		return nil, err
	}

	resp, err := http.Post(server+workload.BurstPath, "", nil)
	if err != nil {
		return nil, err
	}
	var slowest time.Duration
	for {
		select {
		case <-relisted:
			return probe.Figures{probe.Start: inMilliseconds(slowest)}, resp.Body.Close()
		case <-time.After(time.Millisecond):
		}

		began := time.Now()
		if err := mgr.GetClient().Get(ctx, client.ObjectKey{Namespace: "default", Name: "pod-0"}, &corev1.Pod{}); err != nil {
			return nil, err
		}
		slowest = max(slowest, time.Since(began))
	}
}

// measureResync returns the cost per pod of one resync, for a handler that gets whole pods.
func measureResync(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	updates, resynced := 0, make(chan struct{}, 1)
	countUpdates := func(_, _ any) {
		if updates++; updates%pods == 0 {
			resynced <- struct{}{}
		}
	}
	if err := startWithPodHandler(ctx, mgr, toolscache.ResourceEventHandlerFuncs{UpdateFunc: countUpdates}); err != nil {
		return nil, err
	}

	<-resynced
	figures, err := probe.Cost(1, func(int) error {
		<-resynced
		return nil
	})
	for unit := range figures {
		figures[unit] /= pods
	}
	return figures, err
}

// startWithPodHandler starts the manager, and waits until handler has got the existing pods.
func startWithPodHandler(ctx context.Context, mgr ctrl.Manager, handler toolscache.ResourceEventHandler) error {
	informer, err := mgr.GetCache().GetInformer(ctx, &corev1.Pod{})
	if err != nil {
		return err
	}
	registration, err := informer.AddEventHandler(handler)
	if err != nil {
		return err
	}
	start(ctx, mgr)
	<-registration.HasSyncedChecker().Done()
	return nil
}

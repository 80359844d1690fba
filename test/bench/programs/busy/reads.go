// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	corelisters "k8s.io/client-go/listers/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// warmUpReads is how many times a read runs before it is measured.
const warmUpReads = 10

// podsPerGroup is how many pods share each value of the workload.Group label.
const podsPerGroup = 10

// A readCase is a read and the number of repetitions that makes its CPU time measurable.
type readCase struct {
	times int
	do    func(i int) error
}

// measureReads returns the cost of one read from a warm cache.
func measureReads(ctx context.Context, mgr ctrl.Manager, name string) (probe.Figures, error) {
	start(ctx, mgr)
	read, err := prepareRead(ctx, mgr, name)
	if err != nil {
		return nil, err
	}

	for i := range warmUpReads {
		err = errors.Join(err, read.do(i))
	}
	figures, readErr := probe.Cost(read.times, read.do)
	return figures, errors.Join(err, readErr)
}

// measureFirstList returns the cost of listing the dashboards from a cache that has synced but not
// yet served a read. This also represents a List after a long pause, which likewise finds no
// decoded objects.
func measureFirstList(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	start(ctx, mgr)

	// Let GetInformer wait for the sync here, outside the measurement.
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.ConfigMap{}); err != nil {
		return nil, err
	}

	return probe.Cost(1, func(int) error {
		return listExpecting(ctx, mgr.GetClient(), workload.Dashboards, &corev1.ConfigMapList{})
	})
}

// prepareRead returns the read for a value of -case.
func prepareRead(ctx context.Context, mgr ctrl.Manager, name string) (readCase, error) {
	switch name {
	case "lister":
		return prepareLister(ctx, mgr)
	case "two indexes":
		return prepareTwoIndexes(ctx, mgr)
	case "scrape":
		return prepareScrape(ctx, mgr)
	}

	cases, err := clientReads(ctx, mgr.GetClient())
	if err != nil {
		return readCase{}, err
	}
	read, found := cases[name]
	if !found {
		return readCase{}, fmt.Errorf("unknown case %q", name)
	}
	return read, nil
}

// clientReads returns the reads that need only a client, by the value of -case.
func clientReads(ctx context.Context, c client.Client) (map[string]readCase, error) {
	twoGroups, err := labels.Parse(workload.Group + " in (3,250)")
	if err != nil {
		return nil, err
	}
	appKey := client.ObjectKeyFromObject(workload.NewApp(0))
	keyOf := func(name string) client.ObjectKey { return client.ObjectKey{Namespace: "default", Name: name} }

	return map[string]readCase{
		"shared pods": {times: 60, do: func(int) error {
			return listExpecting(ctx, c, pods, &corev1.PodList{}, client.UnsafeDisableDeepCopy)
		}},
		"shared nodes": {times: 1000, do: func(int) error {
			return listExpecting(ctx, c, nodes, &corev1.NodeList{}, client.UnsafeDisableDeepCopy)
		}},
		"nodes": {times: 150, do: func(int) error {
			return listExpecting(ctx, c, nodes, &corev1.NodeList{})
		}},
		"in": {times: 1000, do: func(int) error {
			return listExpecting(ctx, c, 2*podsPerGroup, &corev1.PodList{}, client.MatchingLabelsSelector{Selector: twoGroups})
		}},
		"label": {times: 500, do: func(int) error {
			return listExpecting(ctx, c, podsPerGroup, &corev1.PodList{}, client.MatchingLabels{workload.Group: "3"})
		}},
		"list pods": {times: 8, do: func(int) error {
			return listExpecting(ctx, c, pods, &corev1.PodList{})
		}},
		"list apps": {times: 50, do: func(int) error {
			return listExpecting(ctx, c, workload.ManyApps, &workload.AppList{})
		}},
		"list dashboards": {times: 1000, do: func(int) error {
			return listExpecting(ctx, c, workload.Dashboards, &corev1.ConfigMapList{})
		}},
		"large": {times: 200_000, do: func(int) error {
			return c.Get(ctx, keyOf(workload.Large), &corev1.ConfigMap{})
		}},
		"app": {times: 50_000, do: func(int) error {
			return c.Get(ctx, appKey, &workload.App{})
		}},
		"get pods": {times: 6 * pods, do: func(i int) error {
			return c.Get(ctx, keyOf(fmt.Sprint("pod-", i%pods)), &corev1.Pod{})
		}},
		"get dashboards": {times: 20 * workload.Dashboards, do: func(i int) error {
			return c.Get(ctx, keyOf(workload.DashboardName(i%workload.Dashboards)), &corev1.ConfigMap{})
		}},
	}, nil
}

// prepareLister returns a read that finds one group of pods with a client-go lister on the
// informer.
func prepareLister(ctx context.Context, mgr ctrl.Manager) (readCase, error) {
	informer, err := mgr.GetCache().GetInformer(ctx, &corev1.Pod{})
	if err != nil {
		return readCase{}, err
	}
	shared, ok := informer.(toolscache.SharedIndexInformer)
	if !ok {
		return readCase{}, fmt.Errorf("the informer is a %T, which has no indexer", informer)
	}
	lister := corelisters.NewPodLister(shared.GetIndexer())
	oneGroup := labels.SelectorFromSet(labels.Set{workload.Group: "3"})

	return readCase{times: 300, do: func(int) error {
		found, err := lister.List(oneGroup)
		if err != nil {
			return err
		}
		return checkLength(len(found), podsPerGroup)
	}}, nil
}

// prepareTwoIndexes returns a read that lists the pending pod of each node in turn.
func prepareTwoIndexes(ctx context.Context, mgr ctrl.Manager) (readCase, error) {
	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	phaseOf := func(pod client.Object) []string { return []string{string(pod.(*corev1.Pod).Status.Phase)} }
	err := errors.Join(
		mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "node", nodeOf),
		mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "phase", phaseOf),
	)

	const usedNodes = pods / workload.PodsPerNode
	return readCase{times: 6 * usedNodes, do: func(i int) error {
		pendingOnNode := client.MatchingFields{"node": workload.NodeName(i % usedNodes), "phase": string(corev1.PodPending)}
		return listExpecting(ctx, mgr.GetClient(), 1, &corev1.PodList{}, pendingOnNode)
	}}, err
}

// prepareScrape caches the Apps of all tenants, and returns a read that gathers all metrics.
func prepareScrape(ctx context.Context, mgr ctrl.Manager) (readCase, error) {
	err := listExpecting(ctx, mgr.GetClient(), workload.Tenants*workload.AppsPerTenant, &workload.AppList{})

	return readCase{times: 300, do: func(int) error {
		_, err := metrics.Registry.Gather()
		return err
	}}, err
}

// listExpecting calls List, and fails unless the result has want items.
func listExpecting(ctx context.Context, c client.Reader, want int, list client.ObjectList, opts ...client.ListOption) error {
	if err := c.List(ctx, list, opts...); err != nil {
		return err
	}
	return checkLength(meta.LenList(list), want)
}

func checkLength(got, want int) error {
	if got != want {
		return fmt.Errorf("the list has %d items, want %d", got, want)
	}
	return nil
}

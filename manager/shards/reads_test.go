// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// These tests check reads in a sharded replica. newWorld(t, n) is a fake cluster with one ConfigMap
// in each of n namespaces. start(name, shardCount) runs a replica in it, and settle waits until the
// replica is idle.

// A shard's cache returns NotFound only for an object that does not exist. For an object of another
// shard, Get returns an error with advice, and a List that may be incomplete is logged.
func TestOtherShardsNeverLookDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, logs := newWorld(t, 0), &lineRecorder{}
		nodeNames := cluster.putParentsWithPods(&corev1.Node{})
		replica := cluster.start("a", 4, withLog(logs), withByUID(&corev1.Node{}))
		defer cluster.end(replica)
		settle()

		for _, shardCache := range cluster.cachesOf("a") {
			err := shardCache.Get(t.Context(), client.ObjectKey{Name: nodeNames[0]}, &corev1.Node{})
			if err != nil { // nil in the shard that owns the Node
				expect.Contains(t, "error for another shard's Node", err.Error(), "from ByUID to Whole")
			}

			err = shardCache.Get(t.Context(), client.ObjectKey{Name: "missing"}, &corev1.Node{})
			if !apierrors.IsNotFound(err) {
				t.Errorf("Get of a missing Node returned %v, want NotFound", err)
			}

			expect.ErrorIs(t, "List", shardCache.List(t.Context(), &corev1.PodList{}), nil)
		}

		settle()
		logs.wantLineWith(t, "A List returns only the objects of its shard")
	})
}

// With Cache.DefaultNamespaces, each namespace is watched and cached by exactly one shard.
func TestListedNamespaces(t *testing.T) {
	const shardCount = 8
	namespaceCounts := map[string]int{"more namespaces than shards": 20, "most shards have none": 1}
	for name, namespaceCount := range namespaceCounts {
		runOnFakeClock(t, name, func(t *testing.T) {
			cluster := newWorld(t, namespaceCount)
			replica := cluster.start("a", shardCount, func(o *manager.Options, _ *shards.Options) {
				o.Cache.DefaultNamespaces = map[string]cache.Config{}
				for _, namespace := range cluster.namespaces {
					o.Cache.DefaultNamespaces[namespace] = cache.Config{}
				}
			})
			defer cluster.end(replica)
			settle()

			cachedObjects := 0
			for _, shardCache := range cluster.cachesOf("a") {
				var list corev1.ConfigMapList
				expect.ErrorIs(t, "List", shardCache.List(t.Context(), &list), nil)
				cachedObjects += len(list.Items)

				err := shardCache.Get(t.Context(), client.ObjectKey{}, &corev1.ConfigMap{})
				expect.ErrorIs(t, "Get of an empty key", client.IgnoreNotFound(err), nil)
			}

			expect.Equal(t, "objects in all caches", cachedObjects, namespaceCount)
			expect.Equal(t, "watches", cluster.server.Count("WATCH configmaps"), namespaceCount)
			expect.Equal(t, "namespaces that are not reconciled", cluster.unfinished(), nil)
		})
	}
}

// indexPodsByInitial adds the index "initial", whose value is the first character of a Pod's name.
func indexPodsByInitial(m manager.Manager) error {
	initial := func(obj client.Object) []string { return []string{obj.GetName()[:1]} }
	return m.GetFieldIndexer().IndexField(context.Background(), &corev1.Pod{}, "initial", initial)
}

// Webhooks read through the manager that NewManager returns. Even in a replica without a shard, its
// client sees all objects, with the indexes of Setup and the selectors of the cache.
func TestOuterClient(t *testing.T) {
	tests := map[string]struct {
		whole       kinds
		wantWatches int
	}{
		"a sharded kind is read from the server": {wantWatches: 0},
		"a kind in Whole is cached":              {whole: kinds{&corev1.Pod{}}, wantWatches: 1},
	}
	withoutHiddenPods := func(o *manager.Options, _ *shards.Options) {
		o.Cache.DefaultLabelSelector, _ = labels.Parse("!hidden")
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			cluster := newWorld(t, 0)
			cluster.putParentsWithPods(&corev1.Node{}) // the Pods "0-family" to "11-family"
			hidden := newPod("ns", "1-hidden")
			hidden.Labels = map[string]string{"hidden": ""}
			cluster.server.Put(hidden)

			owner := cluster.start("a", 1) // takes the only shard
			settle()
			idle := cluster.start("b", 1, withSetup(indexPodsByInitial), withWhole(tc.whole...), withoutHiddenPods)
			defer cluster.end(owner, idle)
			settle()
			reader := idle.GetClient()

			var pods corev1.PodList
			err := reader.List(t.Context(), &pods, client.MatchingFields{"initial": "1"})
			expect.ErrorIs(t, "List by an index of Setup", err, nil)
			expect.Equal(t, "Pods with the initial 1", len(pods.Items), 3) // 1, 10 and 11

			if err := reader.List(t.Context(), &pods, client.MatchingFields{"unknown": "1"}); err == nil {
				t.Error("List by an unknown index succeeded, want an error")
			}

			err = reader.Get(t.Context(), client.ObjectKey{Namespace: "0-family", Name: "0-family"}, &corev1.Pod{})
			expect.ErrorIs(t, "Get of a selected Pod", err, nil)

			err = reader.Get(t.Context(), client.ObjectKeyFromObject(hidden), hidden)
			if !apierrors.IsNotFound(err) {
				t.Errorf("Get of a Pod outside the selector returned %v, want NotFound", err)
			}
			expect.Equal(t, "watches of Pods", cluster.server.Count("WATCH pods"), tc.wantWatches)
		})
	}
}

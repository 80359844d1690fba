// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// In a sharded program, each shard caches some of the objects. The outer manager must not cache
// them all again, so its cache reads through: it passes reads of those kinds on to the API server.

// shardCacheFunc returns the cache on which the program has registered its field indexes.
type shardCacheFunc = func(context.Context) (extension.Cache, error)

// startReadThrough starts a cache that reads through for all namespaced kinds.
func startReadThrough(t *testing.T, opts cache.Options, shardCache shardCacheFunc) *rig {
	r := prepare(t, opts,
		configMap("a", "m1", data("node", "n1"), labelled("node", "n1")),
		configMap("b", "m2", data("node", "n2"), labelled("node", "n2")),
		configMap("b", "m3", data("node", "n1")))
	isSharded := func(_ schema.GroupKind, namespaced bool) bool { return namespaced }
	r.extended().ReadThrough(isSharded, shardCache)
	r.start()
	return r
}

// The cache's transforms and namespaces also apply to what it reads from the server.
func TestReadThroughGivesTheResultsOfACache(t *testing.T) {
	byLabel := client.MatchingLabels{"node": "n1"}

	runCase(t, "transform", func(t *testing.T) {
		r := startReadThrough(t, cache.Options{DefaultTransform: replaceLabelsWithData}, nil)

		// Only the transform gives b/m3 the label, so the request must not select by it.
		r.wantListAtCost([]string{"a/m1", "b/m3"}, cost{Lists: []string{"namespace=*"}}, byLabel)
	})

	runCase(t, "namespaces", func(t *testing.T) {
		r := startReadThrough(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")}, nil)

		onePerNamespace := cost{Lists: []string{"namespace=a node=n1", "namespace=b node=n1"}}
		r.wantListAtCost([]string{"a/m1"}, onePerNamespace, byLabel)
		expect.Equal(t, "data of b/m2", r.get("b", "m2").Data, map[string]string{"node": "n2"})
		expect.Equal(t, "cached kinds", len(r.contents()), 0)

		// A cluster-scoped kind is cached as usual.
		r.must(r.client.List(t.Context(), &corev1.NodeList{}))
		expect.Equal(t, "watches", r.server.Count("WATCH"), 1)

		// TrackReads gets the same source of events as for reads that bypass the cache.
		expect.Equal(t, "both reads share a feed", r.feed(cachedRead) == r.feed(liveRead), true)

		// The test server does not know Secrets.
		err := r.cache.List(t.Context(), &corev1.SecretList{})
		r.wantError("a NoMatchError", meta.IsNoMatchError, err)
	})
}

// Programs register field indexes on a shard's cache. The outer cache copies them on demand.
func TestReadThroughBorrowsIndexes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var discoveryErr error
		shard := prepare(t, cache.Options{Mapper: mapperWith(func() error { return discoveryErr })})
		var shardCache extension.Cache
		var shardErr error
		getShardCache := func(context.Context) (extension.Cache, error) { return shardCache, shardErr }
		outer := startReadThrough(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")}, getShardCache)
		byTwoIndexes := client.MatchingFields{"first": "n1", "second": "n1"}

		// There is no shard yet.
		outer.wantErrors("does not exist", outer.tryList(byTwoIndexes))

		// The shard cannot be set up.
		shardErr = errBroken
		outer.wantExactError(errBroken.Error(), outer.tryList(byTwoIndexes))

		// The shard lacks the indexes. Looking for them must not create an informer there.
		shardCache, shardErr = shard.extended(), nil
		outer.wantErrors("does not exist", outer.tryList(byTwoIndexes))
		expect.Equal(t, "kinds in the shard's cache", len(shard.contents()), 0)

		// The shard indexes the data key "node" of an optional kind that is not installed yet.
		discoveryErr = &meta.NoKindMatchError{}
		shardCache.MarkOptional(&corev1.ConfigMap{})
		shard.addIndex("first", node)
		shard.addIndex("second", node)
		outer.wantExactError(discoveryErr.Error(), outer.tryList(byTwoIndexes))

		// The kind is installed.
		discoveryErr = nil
		outer.wantListed([]string{"a/m1", "b/m3"}, byTwoIndexes)

		// Once the indexes are copied, the shard is no longer needed.
		shardCache, shardErr = nil, errBroken
		outer.wantListed([]string{"a/m1", "b/m3"}, byTwoIndexes)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// half selects half of the objects by a field.
func half(field string, lower bool) sharding.Selector {
	r := sharding.ShardRangeRequirement{Key: field, Start: "0x0000000000000000", End: "0x8000000000000000"}
	if !lower {
		r.Start, r.End = r.End, "0x10000000000000000"
	}
	return sharding.NewSelector(r)
}

// TestShard checks two caches that have half of the namespaces each. The test server does not filter by shard, so the caches must.
func TestShard(t *testing.T) {
	for _, packed := range []bool{false, true} {
		within(t, func(t *testing.T) {
			var rigs []*rig
			total := 0
			for _, lower := range []bool{true, false} {
				r := start(t, cache.Options{DefaultPacked: &packed, Shard: func(schema.GroupVersionKind, bool) (sharding.Selector, error) {
					return half("object.metadata.namespace", lower), nil
				}})
				rigs = append(rigs, r)
				for i := range 20 {
					r.server.Put(inNamespace(i, "listed"))
				}
				var list corev1.ConfigMapList
				r.must(r.client.List(t.Context(), &list))
				for i := range 20 {
					r.server.Put(inNamespace(i, "watched"))
				}
				synctest.Wait()
				before := len(list.Items)
				r.must(r.client.List(t.Context(), &list))
				if len(list.Items) != 2*before {
					t.Errorf("%d objects were listed, and %d after each namespace got another", before, len(list.Items))
				}
				total += len(list.Items)
				if n := r.server.Count("WATCH configmaps"); n == 0 {
					t.Error("no watch")
				}
				for _, req := range r.server.Requests() {
					if req.Resource == "configmaps" && !strings.Contains(req.Query.Get("shardSelector"), "shardRange(object.metadata.namespace, '0x") {
						t.Errorf("%s has the shard selector %q", req, req.Query.Get("shardSelector"))
					}
				}
			}
			if total != 40 {
				t.Errorf("the two caches hold %d objects, want 40", total)
			}
			for i := range 20 {
				n := 0
				for _, r := range rigs {
					err := r.client.Get(t.Context(), client.ObjectKeyFromObject(inNamespace(i, "listed")), &corev1.ConfigMap{})
					if err == nil {
						n++
					} else if !strings.Contains(err.Error(), "is in another shard") {
						t.Error(err)
					}
				}
				if n != 1 {
					t.Errorf("namespace %d is in %d caches", i, n)
				}
			}
		})
	}
}

func inNamespace(i int, name string) *corev1.ConfigMap {
	cm := &corev1.ConfigMap{}
	cm.Namespace, cm.Name = fmt.Sprint(i, "-team"), name
	return cm
}

// TestShardByUID checks that a read after an own write does not wait for an object that the cache will not hold.
func TestShardByUID(t *testing.T) {
	within(t, func(t *testing.T) {
		found := 0
		for _, lower := range []bool{true, false} {
			r := start(t, cache.Options{Shard: func(schema.GroupVersionKind, bool) (sharding.Selector, error) {
				return half("object.metadata.uid", lower), nil
			}})
			r.must(r.client.List(t.Context(), &corev1.ConfigMapList{}))
			r.server.Forget()
			for i := range 20 {
				cm := inNamespace(i, "written")
				r.must(r.client.Create(t.Context(), cm))
				err := r.client.Get(t.Context(), client.ObjectKeyFromObject(cm), cm)
				r.must(client.IgnoreNotFound(err))
				if err == nil {
					found++
				}
			}
			if n := r.server.Count("LIST configmaps"); n > 0 {
				t.Errorf("%d reads went to the server", n)
			}
		}
		if found != 20 {
			t.Errorf("%d of 20 objects were in one of the two caches", found)
		}
	})
}

func TestInvalidShard(t *testing.T) {
	within(t, func(t *testing.T) {
		for want, shard := range map[string]func() (sharding.Selector, error){
			"no shard for you": func() (sharding.Selector, error) { return nil, errors.New("no shard for you") },
			"is invalid":       func() (sharding.Selector, error) { return half("object.metadata.name", true), nil },
		} {
			r := start(t, cache.Options{Shard: func(schema.GroupVersionKind, bool) (sharding.Selector, error) { return shard() }})
			if err := r.client.List(t.Context(), &corev1.ConfigMapList{}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}

func always(shard sharding.Selector) func(schema.GroupVersionKind, bool) (sharding.Selector, error) {
	return func(schema.GroupVersionKind, bool) (sharding.Selector, error) { return shard, nil }
}

func TestShardsHaveEachObjectOnce(t *testing.T) {
	const uid, namespace = "object.metadata.uid", "object.metadata.namespace"
	for _, shards := range [][]sharding.Selector{
		{nil}, {sharding.NewSelector()}, {half(uid, true), half(uid, false)}, {half(namespace, true), half(namespace, false)},
	} {
		within(t, func(t *testing.T) {
			var h eventLog
			var r *rig
			for _, shard := range shards {
				r = start(t, cache.Options{DefaultNamespaces: inAAndB.DefaultNamespaces, Shard: always(shard)}, threeMaps...)
				r.subscribe(r.feed(cachedRead), &h, cache.AllNamespaces)
			}
			r.want(sorted(h.take()), "[initial m1 initial m2 initial m3]")
		})
	}
}

// doubtingShard lets no object be reported as NotFound.
type doubtingShard struct{ sharding.Selector }

func (doubtingShard) Missed(_ context.Context, key client.ObjectKey) error {
	return fmt.Errorf("missed %s", key)
}
func (doubtingShard) Listed(context.Context, string) {}

func TestShardIsAskedOnlyAboutObjectsThatMayExist(t *testing.T) {
	within(t, func(t *testing.T) {
		shard := doubtingShard{half("object.metadata.uid", true)}
		r := start(t, cache.Options{DefaultNamespaces: inAAndB.DefaultNamespaces, Shard: always(shard)})
		for missing, want := range map[client.ObjectKey]string{
			key("a", "m"): "missed a/m", key("a", ""): "not found", key("", "m"): "not found", key("c", "m"): "unknown namespace",
		} {
			r.wantErrors(want, r.cache.Get(t.Context(), missing, cm("", "")))
		}
	})
}

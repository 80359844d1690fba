// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests give the cache index functions that fail, panic or are not deterministic.

func indexThatPanics(obj client.Object) []string {
	if strings.HasPrefix(obj.GetName(), "bad") {
		panic("boom")
	}
	return nil
}

// The log must say where an index function has failed, but not repeat that for every object.
func TestFailureOfAnIndexFunctionIsLogged(t *testing.T) {
	const maxLoggedAtOnce = 20
	runForEachForm(t, func(t *testing.T, form apiutil.Form) {
		r := start(t, cache.Options{}, configMap("a", "good"))
		readLog := logged()
		obj := emptyConfigMap(form)

		// The function returns an error.
		alwaysFail := func(any) ([]string, error) { return nil, errors.New("cannot index") }
		r.must(r.informer(obj).AddIndexers(toolscache.Indexers{"plain": alwaysFail}))
		expect.Contains(t, "logged object", readLog(), `"object"="a/good"`)

		// The function panics for many objects.
		r.must(r.cache.IndexField(t.Context(), obj, "size", indexThatPanics))
		for i := range 100 {
			r.server.Put(configMap("a", fmt.Sprint("bad", i)))
		}
		synctest.Wait()

		expect.Contains(t, "logged index and object", readLog(), `"index"="size" "object"="a/bad0"`)
		expect.Contains(t, "logged kind", readLog(), "ConfigMap")
		expect.Contains(t, "logged stack", readLog(), "cache_test.indexThatPanics")
		expect.Equal(t, "logged panics", strings.Count(readLog(), "boom"), maxLoggedAtOnce)
	})
}

// To remove an object from an index, client-go calls the index function again. If the result has
// changed, a stale entry stays behind. Reads must ignore that entry.
func TestIndexValueChangesBeforeADeletion(t *testing.T) {
	runWithAndWithout(t, "a panic at first", func(t *testing.T, panicsAtFirst bool) {
		r := start(t, cache.Options{},
			configMap("a", "gone"), configMap("a", "one"), configMap("a", "two"))
		indexer := r.sharedInformer(&corev1.ConfigMap{}).GetIndexer()
		var changed atomic.Bool
		r.addIndex("age", func(obj client.Object) []string {
			if obj.GetName() == "gone" {
				if changed.Load() {
					return []string{"new"}
				}
				if panicsAtFirst {
					panic("cannot index yet")
				}
			}
			return []string{"old"}
		})

		changed.Store(true)
		r.server.Remove("configmaps", "a", "gone")
		synctest.Wait()

		byOldValue := client.MatchingFields{"age": "old"}
		r.wantListed([]string{"a/one", "a/two"}, byOldValue)
		// "gone" sorts first, so a stale entry would fill this page.
		r.wantListed([]string{"a/one"}, byOldValue, client.InNamespace("a"), client.Limit(1))
		found, err := indexer.ByIndex("field:age", "a/old")
		r.must(err)
		expect.Equal(t, "objects from ByIndex", len(found), 2)
	})
}

// If an index function fails in one namespace, Lists in the others still succeed.
func TestIndexFailsInAnotherNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "good", data("k", "v")), configMap("b", "bad"))

		r.addIndex("initial", func(obj client.Object) []string {
			return []string{obj.(*corev1.ConfigMap).Data["k"][:1]} // panics for b/bad, which has no data
		})

		r.wantListed([]string{"a/good"}, client.InNamespace("a"), client.MatchingFields{"initial": "v"})
	})
}

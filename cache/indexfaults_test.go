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

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

func indexThatPanics(obj client.Object) []string {
	if strings.HasPrefix(obj.GetName(), "bad") {
		panic("boom")
	}
	return nil
}

func TestFailureOfAnIndexFunctionIsLogged(t *testing.T) {
	for _, form := range everyForm {
		within(t, func(t *testing.T) {
			r, log := start(t, cache.Options{}, configMap("a", "good")), logged()
			obj, _ := inForm(form)
			r.must(r.informer(obj).AddIndexers(toolscache.Indexers{"plain": func(any) ([]string, error) { return nil, errors.New("odd") }}))
			expect.Contains(t, "log of an error", log(), `"object"="a/good"`)

			r.must(r.cache.IndexField(t.Context(), obj, "size", indexThatPanics))
			for n := range 100 {
				r.server.Put(configMap("a", fmt.Sprint("bad", n)))
			}
			synctest.Wait()
			for _, part := range []string{`"index"="size" "object"="a/bad0"`, "ConfigMap", "boom", "cache_test.indexThatPanics"} {
				expect.Contains(t, fmt.Sprint("log in the form ", form), log(), part)
			}
			expect.Equal(t, "panics in the log", strings.Count(log(), "boom"), 20)
		})
	}
}

// client-go asks the function again to remove an object from an index, and so misses the old value.
func TestIndexValueChangesBeforeADeletion(t *testing.T) {
	for _, first := range []string{"old", "panic"} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{}, configMap("a", "gone"), configMap("a", "one"), configMap("a", "two"))
			lister := r.informer(cm("", "")).(toolscache.SharedIndexInformer).GetIndexer()
			var changed atomic.Bool
			r.must(r.cache.IndexField(t.Context(), cm("", ""), "f", func(obj client.Object) []string {
				switch gone := obj.GetName() == "gone"; {
				case gone && changed.Load():
					return []string{"new"}
				case gone && first == "panic":
					panic("the other object is missing")
				}
				return []string{"old"}
			}))

			changed.Store(true)
			r.server.Remove("configmaps", "a", "gone")
			synctest.Wait()

			byOld := client.MatchingFields{"f": "old"}
			r.want(r.list(byOld), "[a/one a/two]")
			r.want(r.list(byOld, client.InNamespace("a"), client.Limit(1)), "[a/one]")
			found, err := lister.ByIndex("field:f", "a/old")
			r.must(err)
			expect.Equal(t, "objects from ByIndex, after the value "+first, len(found), 2)
		})
	}
}

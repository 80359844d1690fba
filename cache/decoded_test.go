// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

var packAll = cache.Options{DefaultPacked: new(true)}

func TestObjectStaysDecodedWhileItIsRead(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, packAll, configMap("a", "one", data("k", "v")))
		decodings := func() float64 {
			if got := r.get("a", "one", client.UnsafeDisableDeepCopy); got.Data["k"] == "" {
				r.Fatalf("got the data %v, want a value for k", got.Data)
			}
			runtime.GC()
			return r.gauge("unpacked_objects_total")
		}
		for range 20 {
			r.want(decodings(), 1)
			time.Sleep(5 * time.Second) // virtual time
		}
		time.Sleep(20 * time.Second)
		runtime.GC()
		r.want(decodings(), 2)

		r.server.Put(configMap("a", "one", data("k", "new")))
		synctest.Wait()
		r.want(r.get("a", "one", client.UnsafeDisableDeepCopy).Data, "map[k:new]")
	})
}

// allocated returns the bytes that a call allocates.
func allocated(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestRepeatedGetCopiesNoStrings(t *testing.T) {
	within(t, func(t *testing.T) {
		const size = 200_000
		r := start(t, packAll, configMap("a", "large", data("k", strings.Repeat("x", size))))
		change := func() {
			m := r.get("a", "large")
			r.want(len(m.Data["k"]), size)
			m.Data["k"] = "" // the copy is the caller's
		}
		for range 10 {
			change()
		}
		runtime.GC()
		wantBelow(r, "allocated bytes", allocated(change), size)
		time.Sleep(25 * time.Second) // virtual time
		if got := allocated(change); got <= size {
			r.Fatalf("allocated bytes: got %v, want more than %v", got, size)
		}
	})
}

func TestEventIsDecodedOnce(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, packAll, configMap("a", "one"))
		seen := map[weak.Pointer[corev1.ConfigMap]]bool{}
		see := func(objects ...any) {
			for _, obj := range objects {
				seen[weak.Make(obj.(*corev1.ConfigMap))] = true
			}
			runtime.GC()
		}
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "all", func(obj client.Object) []string { see(obj); return nil }))
		r.start()
		turns := []chan struct{}{make(chan struct{}), make(chan struct{})}
		for _, turn := range turns {
			r.handle(r.informer(cm("", "")), toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(old, obj any) {
				<-turn
				see(old, obj)
			}})
		}
		synctest.Wait()
		clear(seen)
		const updates = 5
		for n := range updates {
			r.server.Put(configMap("a", "one", data("k", fmt.Sprint(n))))
			synctest.Wait()
		}
		for _, turn := range turns {
			close(turn)
			synctest.Wait()
		}
		r.want(len(seen), updates+1)
		runtime.GC()
		for obj := range seen {
			if kept := obj.Value(); kept != nil {
				r.Fatalf("%.200s is still reachable, want it released", fmt.Sprint(kept))
			}
		}
	})
}

func TestListByOneOfSeveralValues(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		for n := range 300 {
			r.server.Put(configMap(fmt.Sprint("n", n%2), fmt.Sprint("m", n), labelled("x", fmt.Sprint("v", n))))
		}
		r.server.Put(configMap("n0", "empty", labelled("x", "")))
		in := func(values string) client.ListOption {
			return client.MatchingLabelsSelector{Selector: selector("x in (" + values + ")")}
		}
		r.want(r.list(in("v1,v2,none")), "[n0/m2 n1/m1]")
		r.want(r.list(in("v1,v2"), client.InNamespace("n1")), "[n1/m1]")
		r.want(r.list(in("v1,")), "[n0/empty n1/m1]")
	})
}

func TestNamespacesShareTheLimitOfDecodedObjects(t *testing.T) {
	within(t, func(t *testing.T) {
		const size = 500_000
		namespaces, each := 6, 8
		if testing.Short() {
			namespaces, each = 2, 5 // still more than the limit
		}
		opts := cache.Options{DefaultPacked: new(true), DefaultNamespaces: map[string]cache.Config{}}
		var objects []map[string]any
		for n := range namespaces * each {
			opts.DefaultNamespaces[fmt.Sprint("n", n%namespaces)] = cache.Config{}
			objects = append(objects, configMap(fmt.Sprint("n", n%namespaces), fmt.Sprint(n), data("k", strings.Repeat("x", size))))
		}
		r := start(t, opts, objects...)
		kept := 0
		for n := range objects {
			get := func() { r.get(fmt.Sprint("n", n%namespaces), fmt.Sprint(n)) }
			for range 10 {
				get()
			}
			if allocated(get) < size {
				kept++
			}
		}
		r.want(kept, 4<<20/size)
	})
}

func TestReplacedAndDeletedObjectsAreReleased(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, packAll, configMap("a", "one"))
		var seen []weak.Pointer[corev1.ConfigMap]
		see := func(obj any) { seen = append(seen, weak.Make(obj.(*corev1.ConfigMap))) }
		r.handle(r.informer(cm("", "")), toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(old, _ any) { see(old) }, DeleteFunc: see})
		r.get("a", "one", client.UnsafeDisableDeepCopy)
		synctest.Wait()
		r.server.Put(configMap("a", "one", data("k", "v")))
		r.server.Remove("configmaps", "a", "one")
		synctest.Wait()

		runtime.GC()

		expect.Equal(t, "the replaced object", seen[0].Value(), nil)
		expect.Equal(t, "the deleted object", seen[1].Value(), nil)
	})
}

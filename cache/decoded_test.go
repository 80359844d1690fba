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

// To save memory, the cache can store objects packed, that is, still encoded. These tests check
// when it keeps a decoded copy as well, and when it frees that copy. They use a fake clock.

var packAll = cache.Options{DefaultPacked: new(true)}

// frequentReads is enough ordinary Gets of an object to make the cache keep it decoded.
const frequentReads = 10

func bytesAllocatedBy(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Reads with UnsafeDisableDeepCopy share one decoded object until it is idle or changes.
func TestObjectStaysDecodedWhileItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, packAll, configMap("a", "one", data("k", "v")))
		readAndCollectGarbage := func(wantValue string) {
			got := r.get("a", "one", client.UnsafeDisableDeepCopy)
			expect.Equal(t, "data", got.Data, map[string]string{"k": wantValue})
			runtime.GC()
		}

		for range 20 {
			readAndCollectGarbage("v")
			expect.Equal(t, "decodings during regular reads", r.gauge("unpacked_objects_total"), 1)
			time.Sleep(5 * time.Second)
		}

		// The cache looks for idle objects every 10 seconds.
		time.Sleep(20 * time.Second)
		runtime.GC()
		readAndCollectGarbage("v")
		expect.Equal(t, "decodings after a pause", r.gauge("unpacked_objects_total"), 2)

		r.server.Put(configMap("a", "one", data("k", "new")))
		synctest.Wait()
		readAndCollectGarbage("new")
	})
}

// Decoding allocates every string, whereas a deep copy shares them. So an object that is read often
// is copied from a decoded one.
func TestRepeatedGetCopiesNoStrings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 200_000
		r := start(t, packAll, configMap("a", "large", data("k", strings.Repeat("x", size))))
		getAndModify := func() {
			got := r.get("a", "large")
			expect.Equal(t, "length of the value", len(got.Data["k"]), size)
			got.Data["k"] = "" // must not affect the next Get
		}

		for range frequentReads {
			getAndModify()
		}
		runtime.GC()
		wantBelow(t, "bytes allocated by a repeated Get", bytesAllocatedBy(getAndModify), size)

		time.Sleep(25 * time.Second) // the cache drops the idle decoded object
		if got := bytesAllocatedBy(getAndModify); got <= size {
			t.Errorf("a Get after a pause allocated %d bytes, want more than %d", got, size)
		}
	})
}

// Index functions and handlers share one decoded copy of each version of an object, even if they
// run at different times. Afterwards, the copies are freed.
func TestEventIsDecodedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const updates = 5
		copies := map[weak.Pointer[corev1.ConfigMap]]bool{}
		recordCopies := func(objects ...any) {
			for _, obj := range objects {
				copies[weak.Make(obj.(*corev1.ConfigMap))] = true
			}
			runtime.GC() // frees a copy that the cache fails to keep for the next handler
		}
		r := prepare(t, packAll, configMap("a", "one"))
		r.addIndex("all", func(obj client.Object) []string {
			recordCopies(obj)
			return nil
		})
		r.start()
		handlerGates := []chan struct{}{make(chan struct{}), make(chan struct{})}
		for _, gate := range handlerGates {
			r.handle(r.informer(&corev1.ConfigMap{}), toolscache.ResourceEventHandlerFuncs{
				UpdateFunc: func(oldObj, newObj any) {
					<-gate
					recordCopies(oldObj, newObj)
				},
			})
		}
		synctest.Wait()
		clear(copies)

		// Queue all updates, and then let one handler after the other process them.
		for i := range updates {
			r.server.Put(configMap("a", "one", data("k", fmt.Sprint(i))))
			synctest.Wait()
		}
		for _, gate := range handlerGates {
			close(gate)
			synctest.Wait()
		}

		expect.Equal(t, "decoded copies, including the original version", len(copies), updates+1)
		runtime.GC()
		for pointer := range copies {
			expect.Equal(t, "decoded copy after garbage collection", pointer.Value(), nil)
		}
	})
}

// Each namespace has its own informer, but the limit on decoded objects applies to the whole kind.
func TestNamespacesShareTheLimitOfDecodedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limitBytes = 4 << 20
		const objectBytes = 500_000
		namespaces, perNamespace := 6, 8
		if testing.Short() {
			namespaces, perNamespace = 2, 5 // together still more than the limit
		}
		namespaceOf := func(i int) string { return fmt.Sprint("n", i%namespaces) }
		largeData := data("k", strings.Repeat("x", objectBytes))
		opts := cache.Options{DefaultPacked: new(true), DefaultNamespaces: map[string]cache.Config{}}
		var objects []map[string]any
		for i := range namespaces * perNamespace {
			opts.DefaultNamespaces[namespaceOf(i)] = cache.Config{}
			objects = append(objects, configMap(namespaceOf(i), fmt.Sprint(i), largeData))
		}
		r := start(t, opts, objects...)

		keptDecoded := 0
		for i := range objects {
			get := func() { r.get(namespaceOf(i), fmt.Sprint(i)) }
			for range frequentReads {
				get()
			}
			if bytesAllocatedBy(get) < objectBytes {
				keptDecoded++
			}
		}

		expect.Equal(t, "objects kept decoded", keptDecoded, limitBytes/objectBytes)
	})
}

func TestReplacedAndDeletedObjectsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, packAll, configMap("a", "one"))
		var outdated []weak.Pointer[corev1.ConfigMap]
		record := func(obj any) { outdated = append(outdated, weak.Make(obj.(*corev1.ConfigMap))) }
		r.handle(r.informer(&corev1.ConfigMap{}), toolscache.ResourceEventHandlerFuncs{
			UpdateFunc: func(oldObj, _ any) { record(oldObj) },
			DeleteFunc: record,
		})
		r.get("a", "one", client.UnsafeDisableDeepCopy) // makes the cache keep it decoded
		synctest.Wait()

		r.server.Put(configMap("a", "one", data("k", "v")))
		r.server.Remove("configmaps", "a", "one")
		synctest.Wait()
		runtime.GC()

		expect.Equal(t, "the replaced object", outdated[0].Value(), nil)
		expect.Equal(t, "the deleted object", outdated[1].Value(), nil)
	})
}

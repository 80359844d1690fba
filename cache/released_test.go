// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func wantReleased[T any](t *testing.T, what string, p weak.Pointer[T]) {
	t.Helper()
	synctest.Wait()
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its contents for one cycle
	if p.Value() != nil {
		t.Errorf("%s is still reachable, want it released", what)
	}
}

// sharedObject returns a pointer into the cache's own copy of the ConfigMap a/one.
func (r *rig) sharedObject() weak.Pointer[string] {
	return weak.Make(&r.get("a", "one", client.UnsafeDisableDeepCopy).Finalizers[0])
}

var withFinalizer = map[string]any{"finalizers": []any{"example.com/x"}}

func TestCacheReleasesObjects(t *testing.T) {
	for name, end := range map[string]func(r *rig){
		"the informer is removed": func(r *rig) {
			r.handle(r.informer(cm("", "")), new(eventLog).handler())
			r.must(r.cache.RemoveInformer(r.Context(), cm("", "")))
		},
		"the program keeps the informer of another removed form": func(r *rig) {
			metadata := newObject(apiutil.Metadata, "", "")
			kept := r.informer(metadata)
			r.Cleanup(func() { runtime.KeepAlive(kept) })
			r.must(r.cache.RemoveInformer(r.Context(), metadata), r.cache.RemoveInformer(r.Context(), cm("", "")))
		},
		"the informer is unused": func(*rig) { time.Sleep(3 * time.Minute) },
		"the namespace leaves": func(r *rig) {
			r.handle(r.informer(cm("", "")), new(eventLog).handler())
			r.server.Put(tenant("a", "no"))
		},
		"the object is deleted": func(r *rig) { r.server.Remove("configmaps", "a", "one") },
	} {
		for _, packed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", packed ", packed), func(t *testing.T) {
				within(t, func(t *testing.T) {
					opts := cache.Options{NamespaceSelector: selector("managed=yes"), DefaultPacked: &packed, StopUnusedInformersAfter: 2 * time.Minute}
					r := start(t, opts, tenant("a", "yes"), configMap("a", "one", withFinalizer))
					r.handle(r.informer(newObject(apiutil.Metadata, "", "")), new(eventLog).handler())
					stored := r.sharedObject()

					end(r)
					time.Sleep(30 * time.Second)
					wantReleased(t, "the object", stored)
				})
			})
		}
	}
}

func TestCacheReleasesHandlersAndIndexes(t *testing.T) {
	for name, addAndEnd := range map[string]func(r *rig, h *eventLog) error{
		"removed handler": func(r *rig, h *eventLog) error {
			informer := r.informer(cm("", ""))
			return informer.RemoveEventHandler(r.handle(informer, h.handler()))
		},
		"cancelled subscription": func(r *rig, h *eventLog) error { return r.subscribe(r.feed(liveRead), h, "a").Cancel() },
		"handler of a removed informer": func(r *rig, h *eventLog) error {
			r.handle(r.informer(cm("", "")), h.handler())
			return r.cache.RemoveInformer(r.Context(), cm("", ""))
		},
		"index of a removed informer": func(r *rig, h *eventLog) error {
			r.must(r.cache.IndexField(r.Context(), cm("", ""), "f", func(client.Object) []string { return h.events }))
			return r.cache.RemoveInformer(r.Context(), cm("", ""))
		},
	} {
		for _, opts := range []cache.Options{{}, inAAndB} {
			within(t, func(t *testing.T) {
				r, h := start(t, opts, threeMaps...), new(eventLog)
				added := weak.Make(h)
				r.must(addAndEnd(r, h))
				time.Sleep(30 * time.Second)
				wantReleased(t, fmt.Sprintf("the %s, with %d named namespaces,", name, len(opts.DefaultNamespaces)), added)
			})
		}
	}
}

// The outer manager of shards reads in this way.
func TestCacheReleasesObjectsThatItReadsThrough(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{DefaultPacked: new(true)}, configMap("a", "one", withFinalizer))
		r.extended().ReadThrough(func(schema.GroupKind, bool) bool { return true }, nil)
		r.start()

		read := r.sharedObject()
		time.Sleep(30 * time.Second)
		wantReleased(t, "the object", read)
	})
}

// observeCreation tells the cache of a write as the client does, and returns its response.
func (r *rig) observeCreation() weak.Pointer[byte] {
	obj, body := cm("a", "observed"), make([]byte, 2000)
	write := client.Write{Verb: client.VerbCreate, GroupVersionKind: configMapKind, Namespace: "a", Name: obj.Name, Object: obj}
	ended := r.cache.(client.WriteObserver).ObserveWrite(write)
	r.must(r.live.Create(r.Context(), obj))
	ended(client.Outcome{Sent: true, Object: obj, ContentType: "application/json", Body: body})
	return weak.Make(&body[0])
}

func TestCacheReleasesWritesOfAKindThatItCannotList(t *testing.T) {
	tenants := cache.Options{DefaultNamespaces: inAAndB.DefaultNamespaces, SkipForbiddenNamespaces: true}
	for name, c := range map[string]struct {
		opts             cache.Options
		code             int
		optional, atOnce bool
	}{
		"forbidden":           {code: http.StatusForbidden, atOnce: true},
		"no such verb":        {code: http.StatusMethodNotAllowed, atOnce: true},
		"forbidden namespace": {code: http.StatusForbidden, opts: tenants},
		"server error":        {code: http.StatusInternalServerError},
		"optional version":    {code: http.StatusNotFound, optional: true},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, c.opts)
				if c.optional {
					r.extended().MarkOptional(cm("", ""))
				}
				r.server.Refuse("configmaps", servertest.Failure(c.code, "", "no list"))
				r.wantErrors("", r.client.Get(r.timeout(time.Second), key("a", "x"), &corev1.ConfigMap{}))

				response := r.observeCreation()
				r.must(r.client.Create(t.Context(), cm("a", "gone")), r.client.Delete(t.Context(), cm("a", "gone")))
				if c.atOnce {
					wantReleased(t, "the response", response)
				}
				time.Sleep(6 * time.Minute)
				wantReleased(t, "the response after six minutes", response)
				expect.Equal(t, "unconfirmed writes", cache.UnconfirmedWrites(r.cache), 0)

				r.server.Refuse("configmaps", nil)
				r.must(r.client.Create(t.Context(), cm("a", "new")))
				r.want(r.list(client.InNamespace("a")), "[a/new a/observed]")
			})
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

var (
	secondVersion = servertest.Resource{Name: "configmaps", Kind: schema.GroupVersionKind{Version: "v2", Kind: "ConfigMap"}}
	asMetadata    = newObject(apiutil.Metadata, "", "")
	asTyped       = cm("", "")
)

// twoForms has a handler of ConfigMaps in one form. At each event, it reads the object in another
// form, whose watch can be late.
type twoForms struct {
	*rig
	reads        client.Object
	registration toolscache.ResourceEventHandlerRegistration
	log          func() string

	lag     atomic.Int64 // of each event in the form that is read
	refusal atomic.Int32 // the status code for requests in that form
	backend atomic.Pointer[servertest.Server]

	events atomic.Int32
	seen   sync.Map // what the handler has last read, by name
}

// laggingBody delays each event of a watch.
type laggingBody struct {
	io.ReadCloser
	ctx context.Context
	lag *atomic.Int64
}

func (b laggingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 && p[n-1] == '\n' {
		select {
		case <-time.After(time.Duration(b.lag.Load())):
		case <-b.ctx.Done():
		}
	}
	return n, err
}

func startTwoForms(t *testing.T, opts cache.Options, watches, reads client.Object) *twoForms {
	opts.Mapper = servertest.New(secondVersion).Mapper()
	f := &twoForms{rig: prepare(t, opts), reads: reads, log: logged()}
	f.backend.Store(servertest.New(secondVersion))
	f.backend.Load().Put(tenant("a", "yes"))

	var firstFormRuns atomic.Bool
	f.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
		late := !firstFormRuns.Load() // typed and unstructured requests look alike
		if watches == asMetadata {
			late = !strings.Contains(req.Header.Get("Accept"), "PartialObjectMetadata")
		}
		if code := f.refusal.Load(); late && code != 0 {
			return nil, servertest.Failure(int(code), "", "refused")
		}
		response, err := f.backend.Load().RoundTrip(req.HTTP)
		if err == nil && late && req.Verb == servertest.Watch {
			response.Body = laggingBody{response.Body, req.HTTP.Context(), &f.lag}
		}
		return response, err
	})
	f.start()
	f.informer(reads)
	firstFormRuns.Store(true)

	f.registration = f.handle(f.informer(watches), toolscache.ResourceEventHandlerFuncs{
		AddFunc: f.onEvent, DeleteFunc: f.onEvent, UpdateFunc: func(_, obj any) { f.onEvent(obj) },
	})
	time.Sleep(3 * time.Second)
	return f
}

// runTwoForms runs a subtest that watches metadata and reads typed objects.
func runTwoForms(t *testing.T, name string, opts cache.Options, test func(*twoForms)) {
	t.Run(name, func(t *testing.T) {
		within(t, func(t *testing.T) { test(startTwoForms(t, opts, asMetadata, asTyped)) })
	})
}

func (f *twoForms) onEvent(obj any) {
	f.events.Add(1)
	name, _ := toolscache.DeletionHandlingObjectToName(obj)
	f.seen.Store(name.Name, f.read(name.Name))
}

// read returns the label v of an object, or "none".
func (f *twoForms) read(name string) string {
	obj := f.reads.DeepCopyObject().(client.Object)
	if f.cache.Get(f.Context(), key("a", name), obj) != nil {
		return "none"
	}
	return obj.GetLabels()["v"]
}

func (f *twoForms) delay(d time.Duration) { f.lag.Store(int64(d)) }

func (f *twoForms) put(name, value string) {
	f.backend.Load().Put(configMap("a", name, labelled("v", value)))
}

func (f *twoForms) wantSeen(after time.Duration, name, value string) {
	f.Helper()
	time.Sleep(after)
	synctest.Wait()
	got, _ := f.seen.Load(name)
	expect.Equal(f.T, "what the handler has read of "+name, fmt.Sprint(got), value)
}

func (f *twoForms) wantEvents(after time.Duration, n int) {
	f.Helper()
	time.Sleep(after)
	synctest.Wait()
	expect.Equal(f.T, "events", int(f.events.Load()), n)
}

func (f *twoForms) wantWarnings(n int) {
	f.Helper()
	expect.Equal(f.T, "warnings", strings.Count(f.log(), "with the same Go type and API version"), n)
}

// wantNoLostChange creates, updates and deletes an object.
func (f *twoForms) wantNoLostChange() {
	f.Helper()
	const lag = 4321 * time.Millisecond // no multiple of an interval at which the cache looks
	f.delay(lag)
	f.events.Store(0)
	f.server.Forget()

	f.put("x", "1")
	f.wantSeen(lag, "x", "1")
	f.put("x", "2")
	f.wantSeen(lag, "x", "2")
	f.backend.Load().Remove("configmaps", "a", "x")
	f.wantSeen(lag, "x", "none")

	f.wantEvents(0, 3)
	expect.Equal(f.T, "requests", fmt.Sprint(f.server.Requests()), "[]")
}

func TestFormsInEachPair(t *testing.T) {
	v2 := &unstructured.Unstructured{}
	v2.SetGroupVersionKind(secondVersion.Kind)
	forms := map[string]client.Object{
		"typed": asTyped, "metadata": asMetadata, "unstructured": newObject(apiutil.Unstructured, "", ""), "v2": v2,
	}
	for watches := range forms {
		for reads := range forms {
			if watches == reads {
				continue
			}
			t.Run("watch "+watches+", read "+reads, func(t *testing.T) {
				within(t, func(t *testing.T) { startTwoForms(t, cache.Options{}, forms[watches], forms[reads]).wantNoLostChange() })
			})
		}
	}
}

func byForm(watched, read cache.ByObject) cache.Options {
	return cache.Options{ByObject: map[client.Object]cache.ByObject{asMetadata: watched, asTyped: read}}
}

func settingLabels(to map[string]string) cache.ByObject {
	return cache.ByObject{Transform: func(in any) (any, error) {
		in.(client.Object).SetLabels(to)
		return in, nil
	}}
}

func onlyNamed(name string) cache.ByObject {
	return cache.ByObject{Field: fields.OneTermEqualSelector("metadata.name", name)}
}

var (
	unrestricted = cache.ByObject{}
	onlyValueOne = cache.ByObject{Label: selector("v=1")}
)

func TestFormsWithOptions(t *testing.T) {
	for name, opts := range map[string]cache.Options{
		"packed":           {DefaultPacked: new(true)},
		"namespaces":       inAAndB,
		"other namespaces": byForm(unrestricted, cache.ByObject{Namespaces: map[string]cache.Config{"b": {}, cache.AllNamespaces: {}}}),
		"field selector":   byForm(unrestricted, onlyNamed("x")),
		"transform":        byForm(settingLabels(nil), unrestricted),
	} {
		runTwoForms(t, name, opts, (*twoForms).wantNoLostChange)
	}

	runTwoForms(t, "NamespaceSelector", cache.Options{NamespaceSelector: selector("managed=yes")}, func(f *twoForms) {
		f.wantNoLostChange()

		f.put("held", "1")
		f.wantEvents(time.Second, 3)
		f.backend.Load().Put(tenant("a", "no"))
		f.wantEvents(time.Second, 4)

		f.delay(300 * time.Millisecond)
		f.backend.Load().Put(tenant("a", "yes"))
		f.wantSeen(time.Second, "held", "1")
		f.wantNoLostChange()
		f.wantWarnings(0)
	})

	shard := func(schema.GroupVersionKind, bool) (sharding.Selector, error) {
		return half("object.metadata.uid", true), nil
	}
	runTwoForms(t, "shard", cache.Options{Shard: shard}, func(f *twoForms) {
		f.delay(10 * time.Millisecond)
		for n := range 200 {
			obj := cm("a", fmt.Sprint(n))
			obj.UID, obj.Labels = types.UID(fmt.Sprint(n, "-with-a-spread-hash")), map[string]string{"v": "1"}
			f.backend.Load().Put(obj)
		}
		time.Sleep(time.Minute)

		inShard := f.list()
		if n := len(inShard); n == 0 || n == 200 {
			f.Fatalf("the shard has %d of 200 objects, want some", n)
		}
		for _, name := range inShard {
			f.wantSeen(0, strings.TrimPrefix(name, "a/"), "1")
		}
		f.wantWarnings(0)
	})
}

func TestFormsDoNotWaitInVain(t *testing.T) {
	for name, opts := range map[string]cache.Options{
		"other labels":          byForm(unrestricted, onlyValueOne),
		"labels of a transform": byForm(settingLabels(map[string]string{"v": "1"}), onlyValueOne),
		"other namespace":       byForm(unrestricted, cache.ByObject{Namespaces: map[string]cache.Config{"b": {}}}),
		"other name":            byForm(unrestricted, onlyNamed("y")),
		"user's informer":       {NewInformer: toolscache.NewSharedIndexInformer},
	} {
		runTwoForms(t, name, opts, func(f *twoForms) {
			f.delay(time.Hour)
			f.put("x", "0")
			f.wantEvents(0, 1)
		})
	}

	for _, code := range []int32{http.StatusForbidden, http.StatusNotFound} {
		runTwoForms(t, fmt.Sprint("status ", code), cache.Options{}, func(f *twoForms) {
			f.refusal.Store(code)
			f.backend.Load().Cut("configmaps")
			time.Sleep(10 * time.Second)

			f.put("x", "1")
			f.wantEvents(0, 1)
		})
	}

	runTwoForms(t, "TrackReads", cache.Options{}, func(f *twoForms) {
		var tracker eventLog
		f.subscribe(f.feed(liveRead), &tracker, "a")
		f.delay(time.Hour)
		f.put("x", "1")
		f.want(tracker.take(), "[add x]")
	})

	for name, end := range map[string]func(*twoForms) error{
		"the late form is removed":    func(f *twoForms) error { return f.cache.RemoveInformer(f.Context(), asTyped) },
		"the watched form is removed": func(f *twoForms) error { return f.cache.RemoveInformer(f.Context(), asMetadata) },
		"the handler is removed":      func(f *twoForms) error { return f.informer(asMetadata).RemoveEventHandler(f.registration) },
	} {
		runTwoForms(t, name, cache.Options{}, func(f *twoForms) {
			f.delay(time.Hour)
			f.put("x", "1")
			f.wantEvents(time.Second, 0)

			f.must(end(f))
			f.wantEvents(100*time.Millisecond, 1)
		})
	}
}

func TestFormsWaitWithALimit(t *testing.T) {
	runTwoForms(t, "a watch hangs twice", cache.Options{}, func(f *twoForms) {
		for range 2 {
			f.events.Store(0)
			f.delay(time.Minute)
			for n := range 100 {
				f.put(fmt.Sprint(n), time.Now().Format("150405"))
			}
			f.wantEvents(5*time.Second-1, 0)
			f.wantEvents(1, 100)
			f.put("next", time.Now().Format("150405"))
			f.wantEvents(0, 101)

			f.delay(0)
			time.Sleep(time.Minute)
			f.wantNoLostChange()
			f.wantWarnings(1)
		}
	})

	runTwoForms(t, "a watch falls ever further behind", cache.Options{}, func(f *twoForms) {
		f.delay(4 * time.Second)
		for n := range 100 {
			f.put(fmt.Sprint(n), "1")
			time.Sleep(time.Second)
			if queued := n + 1 - int(f.events.Load()); queued > 5 {
				f.Fatalf("the events of %d seconds are queued, want at most 5", queued)
			}
		}
		f.wantWarnings(1)
	})

	runTwoForms(t, "initial events", cache.Options{}, func(f *twoForms) {
		f.delay(time.Hour)
		for n := range 50 {
			f.put(fmt.Sprint(n), "1")
		}
		synctest.Wait()

		began := time.Now()
		<-f.handle(f.informer(asMetadata), new(eventLog).handler()).HasSyncedChecker().Done()
		expect.Equal(f.T, "time until a new handler has synced", time.Since(began), time.Second)
		f.wantWarnings(0)
	})
}

func TestFormsWhileOneLists(t *testing.T) {
	runTwoForms(t, "first list", cache.Options{}, func(f *twoForms) {
		f.put("x", "1")
		f.wantSeen(0, "x", "1")
		f.must(f.cache.RemoveInformer(f.Context(), asTyped))
		f.delay(time.Second)
		f.informer(asTyped, cache.BlockUntilSynced(false))
		synctest.Wait()

		f.put("x", "2")
		f.wantSeen(3*time.Second, "x", "2")
	})

	runTwoForms(t, "restore", cache.Options{}, func(f *twoForms) {
		for range 3 {
			f.wantNoLostChange()
		}
		f.put("y", "lost")
		f.wantSeen(time.Minute, "y", "lost")

		f.delay(time.Second)
		old := f.backend.Swap(servertest.New())
		f.put("y", "restored")
		old.Cut("configmaps")
		f.wantSeen(time.Minute, "y", "restored")
		expect.Contains(f.T, "log", f.log(), "restored from a backup")

		f.wantNoLostChange() // with versions that the handler has seen before
		f.wantWarnings(0)
	})
}

func TestFormsWithRandomChanges(t *testing.T) {
	for seed := range uint64(30) {
		opts := []cache.Options{{}, byForm(unrestricted, onlyValueOne), byForm(onlyValueOne, onlyValueOne)}[seed%3]
		runTwoForms(t, fmt.Sprint("seed ", seed), opts, func(f *twoForms) {
			random := rand.New(rand.NewPCG(seed, 0))
			for range 30 {
				f.delay(time.Duration(random.IntN(150)) * time.Millisecond) // under 5 s in all
				if name := fmt.Sprint(random.IntN(4)); random.IntN(4) == 0 {
					f.backend.Load().Remove("configmaps", "a", name)
				} else {
					f.put(name, fmt.Sprint(random.IntN(3)))
				}
				time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
			}

			time.Sleep(time.Minute)
			for name := range f.seen.Range {
				f.wantSeen(0, name.(string), f.read(name.(string)))
			}
			f.wantWarnings(0)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A kind can be cached in several forms (typed, unstructured, metadata) and API versions, each with
// its own watch. A controller that watches one form and reads another could read an old object and
// miss a change. So the cache holds back each event until the other forms have it too.
//
// The fixture twoForms is such a controller. Its handler reads the value (the label "v") of each
// changed ConfigMap, and a test can delay the watch of the form that it reads. The clock is fake.

// maxHold is the longest time for which the cache holds back an event.
const maxHold = 5 * time.Second

var (
	unrestricted = cache.ByObject{}
	onlyValueOne = cache.ByObject{Label: selector("v=1")}
)

// runTwoForms runs a subtest that watches metadata and reads typed objects.
func runTwoForms(t *testing.T, name string, opts cache.Options, test func(*twoForms)) {
	runCase(t, name, func(t *testing.T) { test(startTwoForms(t, opts, metadataForm, typedForm)) })
}

// perForm returns options for runTwoForms with separate settings for its two forms.
func perForm(watched, read cache.ByObject) cache.Options {
	return cache.Options{
		ByObject: map[client.Object]cache.ByObject{metadataForm: watched, typedForm: read},
	}
}

func transformLabelsTo(labels map[string]string) cache.ByObject {
	return cache.ByObject{Transform: func(in any) (any, error) {
		in.(client.Object).SetLabels(labels)
		return in, nil
	}}
}

// checkNoChangeIsMissed creates, updates and deletes the object x while the read form is late. The
// handler must see each change as soon as the read form has it. The count of events ends at 3.
func checkNoChangeIsMissed(f *twoForms) {
	f.Helper()
	const lag = 4321 * time.Millisecond // below maxHold, and not a multiple of a polling interval
	f.delayReadForm(lag)
	f.handledEvents.Store(0)

	f.wantNoRequestsDuring(func() {
		for _, value := range []string{"1", "2"} {
			f.setValue("x", value)
			time.Sleep(lag)
			f.wantHandlerRead("x", value)
		}
		f.backend.Load().Remove("configmaps", "a", "x")
		time.Sleep(lag)
		f.wantHandlerRead("x", readFailed)
	})

	f.wantHandledEvents(3)
}

// No change is missed, whichever form is watched and whichever is read.
func TestFormsInEachPair(t *testing.T) {
	v2 := &unstructured.Unstructured{}
	v2.SetGroupVersionKind(configMapsV2.Kind)
	forms := map[string]client.Object{
		"typed":        typedForm,
		"metadata":     metadataForm,
		"unstructured": emptyConfigMap(apiutil.Unstructured),
		"v2":           v2,
	}
	for watched := range forms {
		for read := range forms {
			if watched == read {
				continue
			}
			runCase(t, "watch "+watched+", read "+read, func(t *testing.T) {
				checkNoChangeIsMissed(startTwoForms(t, cache.Options{}, forms[watched], forms[read]))
			})
		}
	}
}

// No change is missed with any options under which both forms have the object.
func TestFormsWithOptions(t *testing.T) {
	bAndTheRest := cache.ByObject{Namespaces: namespaceSet("b", cache.AllNamespaces)}
	for name, opts := range map[string]cache.Options{
		"packed":           {DefaultPacked: new(true)},
		"namespaces":       inAAndB,
		"other namespaces": perForm(unrestricted, bAndTheRest),
		"field selector":   perForm(unrestricted, cache.ByObject{Field: nameSelector("x")}),
		"transform":        perForm(transformLabelsTo(nil), unrestricted),
	} {
		runTwoForms(t, name, opts, checkNoChangeIsMissed)
	}

	managedOnly := cache.Options{NamespaceSelector: selector("managed=yes")}
	runTwoForms(t, "NamespaceSelector", managedOnly, checkNamespaceLeavesAndReturns)

	halfOfTheObjects := cache.Options{Shard: always(half("object.metadata.uid", true))}
	runTwoForms(t, "shard", halfOfTheObjects, checkShardMissesNoObject)
}

func checkNamespaceLeavesAndReturns(f *twoForms) {
	checkNoChangeIsMissed(f)

	// A fourth event is held back, but only until its namespace leaves the cache.
	f.setValue("held", "1")
	time.Sleep(time.Second)
	f.wantHandledEvents(3)
	f.backend.Load().Put(labelledNamespace("a", "managed=no"))
	time.Sleep(time.Second)
	f.wantHandledEvents(4)

	// When the namespace returns, its new informers wait for each other too.
	f.delayReadForm(300 * time.Millisecond)
	f.backend.Load().Put(labelledNamespace("a", "managed=yes"))
	time.Sleep(time.Second)
	f.wantHandlerRead("held", "1")
	checkNoChangeIsMissed(f)
	f.wantLagWarnings(0)
}

func checkShardMissesNoObject(f *twoForms) {
	const objects = 200
	f.delayReadForm(10 * time.Millisecond)

	for i := range objects {
		obj := cm("a", fmt.Sprint(i))
		obj.UID = types.UID(fmt.Sprint(i, "-with-a-spread-hash")) // short UIDs have similar hashes
		obj.Labels = map[string]string{"v": "1"}
		f.backend.Load().Put(obj)
	}
	time.Sleep(time.Minute)

	inShard := f.list()
	if n := len(inShard); n == 0 || n == objects {
		f.Fatalf("the shard has %d of %d objects, want some but not all", n, objects)
	}
	for _, key := range inShard {
		f.wantHandlerRead(strings.TrimPrefix(key, "a/"), "1")
	}
	f.wantLagWarnings(0)
}

// An event is delivered at once if the other form may never receive it.
func TestFormsDoNotWaitInVain(t *testing.T) {
	for name, opts := range map[string]cache.Options{
		"other labels":          perForm(unrestricted, onlyValueOne),
		"labels of a transform": perForm(transformLabelsTo(map[string]string{"v": "1"}), onlyValueOne),
		"other namespace":       perForm(unrestricted, cache.ByObject{Namespaces: namespaceSet("b")}),
		"other name":            perForm(unrestricted, cache.ByObject{Field: nameSelector("y")}),
		"user's informer":       {NewInformer: toolscache.NewSharedIndexInformer},
	} {
		runTwoForms(t, name, opts, func(f *twoForms) {
			f.delayReadForm(time.Hour)

			f.setValue("x", "0")

			f.wantHandledEvents(1)
		})
	}

	for _, status := range []int32{http.StatusForbidden, http.StatusNotFound} {
		runTwoForms(t, fmt.Sprint("status ", status), cache.Options{}, func(f *twoForms) {
			f.readFormRefusal.Store(status)
			f.backend.Load().Cut("configmaps") // ends the open watches
			time.Sleep(10 * time.Second)

			f.setValue("x", "1")

			f.wantHandledEvents(1)
		})
	}

	// TrackReads watches the very form that was read, so it has no reason to wait.
	runTwoForms(t, "TrackReads", cache.Options{}, func(f *twoForms) {
		events := new(eventLog)
		f.subscribe(f.feed(liveRead), events, "a")
		f.delayReadForm(time.Hour)

		f.setValue("x", "1")

		f.wantEvents(events, "add x")
	})
}

// The wait for the other form ends when either informer or the handler is removed.
func TestFormsStopWaitingAfterARemoval(t *testing.T) {
	const pollInterval = 100 * time.Millisecond
	for name, remove := range map[string]func(*twoForms) error{
		"read form":    func(f *twoForms) error { return f.cache.RemoveInformer(f.Context(), typedForm) },
		"watched form": func(f *twoForms) error { return f.cache.RemoveInformer(f.Context(), metadataForm) },
		"handler": func(f *twoForms) error {
			return f.informer(metadataForm).RemoveEventHandler(f.registration)
		},
	} {
		runTwoForms(t, name, cache.Options{}, func(f *twoForms) {
			f.delayReadForm(time.Hour)
			f.setValue("x", "1")
			time.Sleep(time.Second)
			f.wantHandledEvents(0)

			f.must(remove(f))

			time.Sleep(pollInterval)
			f.wantHandledEvents(1)
		})
	}
}

// A late form delays events by at most maxHold, however many are queued. That is logged once.
func TestFormsWaitWithALimit(t *testing.T) {
	runTwoForms(t, "a watch hangs twice", cache.Options{}, func(f *twoForms) {
		for _, value := range []string{"first", "second"} {
			f.handledEvents.Store(0)
			f.delayReadForm(time.Minute)
			for i := range 100 {
				f.setValue(fmt.Sprint(i), value)
			}
			time.Sleep(maxHold - time.Nanosecond)
			f.wantHandledEvents(0)
			time.Sleep(time.Nanosecond)
			f.wantHandledEvents(100)

			// Further events do not wait for a watch that is known to hang.
			f.setValue("next", value)
			f.wantHandledEvents(101)

			// After it has recovered, they wait again.
			f.delayReadForm(0)
			time.Sleep(time.Minute)
			checkNoChangeIsMissed(f)
			f.wantLagWarnings(1)
		}
	})

	runTwoForms(t, "a watch falls ever further behind", cache.Options{}, func(f *twoForms) {
		f.delayReadForm(4 * time.Second) // for each event, although one happens every second
		for i := range 100 {
			f.setValue(fmt.Sprint(i), "1")
			time.Sleep(time.Second)
			if queued := i + 1 - int(f.handledEvents.Load()); queued > 5 {
				f.Fatalf("the events of %d seconds are queued, want at most 5", queued)
			}
		}
		f.wantLagWarnings(1)
	})

	runTwoForms(t, "initial events wait only a second", cache.Options{}, func(f *twoForms) {
		f.delayReadForm(time.Hour)
		for i := range 50 {
			f.setValue(fmt.Sprint(i), "1")
		}
		synctest.Wait()
		began := time.Now()

		registration := f.handle(f.informer(metadataForm), idleHandler())
		<-registration.HasSyncedChecker().Done()

		expect.Equal(f.T, "time until a new handler has synced", time.Since(began), time.Second)
		f.wantLagWarnings(0)
	})
}

// Events also wait for a form that is still loading its objects, because those may be older.
func TestFormsWhileOneLists(t *testing.T) {
	runTwoForms(t, "first list", cache.Options{}, func(f *twoForms) {
		f.setValue("x", "1")
		f.wantHandlerRead("x", "1")
		f.must(f.cache.RemoveInformer(f.Context(), typedForm))
		f.delayReadForm(time.Second)
		f.informer(typedForm, cache.BlockUntilSynced(false))
		synctest.Wait()

		f.setValue("x", "2")

		time.Sleep(3 * time.Second) // one each for the old object, the end of the list and the update
		f.wantHandlerRead("x", "2")
	})

	runTwoForms(t, "restore", cache.Options{}, func(f *twoForms) {
		for range 3 { // raises the resourceVersion
			checkNoChangeIsMissed(f)
		}
		f.setValue("y", "lost")
		time.Sleep(time.Minute)
		f.wantHandlerRead("y", "lost")

		// Replace the server by one with lower resourceVersions.
		f.delayReadForm(time.Second)
		oldServer := f.backend.Swap(servertest.New())
		f.setValue("y", "restored")
		oldServer.Cut("configmaps")
		time.Sleep(time.Minute)

		f.wantHandlerRead("y", "restored")
		expect.Contains(f.T, "log", f.readLog(), "restored from a backup")
		checkNoChangeIsMissed(f) // with resourceVersions that the handler has seen before
		f.wantLagWarnings(0)
	})
}

// Four objects are written and deleted at random, with a random lag. In the end, the handler must
// have read the final state of each. Repeat a seed with -run 'TestFormsWithRandomChanges/seed_7$'.
func TestFormsWithRandomChanges(t *testing.T) {
	options := []cache.Options{
		{},
		perForm(unrestricted, onlyValueOne),
		perForm(onlyValueOne, onlyValueOne),
	}
	for seed := range 30 {
		runTwoForms(t, fmt.Sprint("seed ", seed), options[seed%len(options)], func(f *twoForms) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			for range 30 {
				f.delayReadForm(time.Duration(random.IntN(150)) * time.Millisecond) // in sum below maxHold
				name := fmt.Sprint(random.IntN(4))
				if random.IntN(4) == 0 {
					f.backend.Load().Remove("configmaps", "a", name)
				} else {
					f.setValue(name, fmt.Sprint(random.IntN(3)))
				}
				time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
			}
			time.Sleep(time.Minute)

			for name := range f.lastRead.Range {
				f.wantHandlerRead(name.(string), f.readValue(name.(string)))
			}
			f.wantLagWarnings(0)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// A controller with TrackReads reconciles again when an object that it has read changes. For each
// read, it subscribes to a feed: the events of the informers that answer the read. Live reads,
// which bypass the cache, have a separate feed. The tests use an in-memory server and a fake clock.

var (
	cachedRead = extension.Read{Kind: configMapKind, Into: &corev1.ConfigMap{}}
	liveRead   = extension.Read{Kind: configMapKind, Into: &corev1.ConfigMap{}, Live: true}
)

// feed returns the feed of a read.
func (r *rig) feed(read extension.Read) extension.Feed {
	r.Helper()
	feed, err := r.extended().FeedOf(r.Context(), read)
	r.must(err)
	return feed
}

// subscribe records the events of a feed, and waits for the initial ones of the given namespaces.
func (r *rig) subscribe(feed extension.Feed, events *eventLog, namespaces ...string) extension.Subscription {
	r.Helper()
	subscription, err := feed.Subscribe(events.handler())
	r.must(err)
	for _, namespace := range namespaces {
		r.must(subscription.Await(r.Context(), namespace))
	}
	return subscription
}

// Typed, unstructured and metadata reads have separate informers, and so separate feeds.
func TestFeedIsTheKindThatAnswersTheRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, cache.Options{})
		_, err := r.extended().FeedOf(t.Context(), liveRead)
		r.wantErrors("not started", err)
		r.start()

		distinct := map[extension.Feed]bool{r.feed(liveRead): true}
		for _, form := range everyForm {
			obj, list := inForm(form)
			r.informer(obj)

			ofGet := r.feed(extension.Read{Kind: configMapKind, Into: obj})
			ofList := r.feed(extension.Read{Kind: configMapKind, Into: list, IsList: true})

			expect.Equal(t, form.String()+": Get and List share a feed", ofGet == ofList, true)
			expect.Equal(t, form.String()+": Namespaced", ofGet.Namespaced(), true)
			distinct[ofGet] = true
		}
		expect.Equal(t, "feeds, one for each form and one for live reads", len(distinct), 4)

		// A metadata List that needs a typed index is answered by the typed informer.
		r.addIndex("node", node) // by the data key "node"
		_, metadataList := inForm(apiutil.Metadata)
		ofIndexedList := r.feed(extension.Read{
			Kind:   configMapKind,
			Into:   metadataList,
			IsList: true,
			Fields: fields.OneTermEqualSelector("node", "n"),
		})
		expect.Equal(t, "the indexed List has the typed feed", ofIndexedList == r.feed(cachedRead), true)

		values, indexed := ofIndexedList.IndexValues(configMapOnNode("m", "n1"), "node")
		expect.Equal(t, "values of the index", values, []string{"n1"})
		expect.Equal(t, "the index exists", indexed, true)
	})
}

// feedVersion holds the results of Feed.Version. A known, empty value means "no such object".
type feedVersion struct {
	value string
	known bool
}

func versionIn(feed extension.Feed, namespace, name string) feedVersion {
	value, known := feed.Version(key(namespace, name))
	return feedVersion{value: value, known: known}
}

// Subscribing starts no informer. Await starts that of one namespace, for all subscribers.
func TestFeedStartsOnlyAwaitedNamespaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")},
			configMap("a", "m1"), configMap("a", "m2"), configMap("b", "m3"))
		feed := r.feed(cachedRead)
		values, indexed := feed.IndexValues(cm("a", "m1"), "node")
		expect.Equal(t, "values without an index", len(values), 0)
		expect.Equal(t, "the index exists", indexed, false)

		// One of two subscribers awaits b.
		var awaiting, passive eventLog
		r.subscribe(feed, &passive)
		subscription := r.subscribe(feed, &awaiting, "b")
		expect.Equal(t, "events when Await returns", awaiting.events, []string{"initial m3"})
		r.wantEvents(&passive, "initial m3")

		stored := r.server.Object("configmaps", "b", "m3").GetResourceVersion()
		expect.Equal(t, "awaited", versionIn(feed, "b", "m3"), feedVersion{value: stored, known: true})
		expect.Equal(t, "absent", versionIn(feed, "b", "absent"), feedVersion{known: true})
		expect.Equal(t, "not awaited", versionIn(feed, "a", "m1"), feedVersion{known: false})
		expect.Equal(t, "outside the cache", versionIn(feed, "uncached", "m"), feedVersion{known: true})

		// Await fails for a namespace that cannot be listed, or is not cached.
		r.failIn("configmaps", "a")
		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		expect.Equal(t, "failing namespace", versionIn(feed, "a", "m1"), feedVersion{known: false})
		err := subscription.Await(t.Context(), "uncached")
		r.wantErrors("unable to watch: uncached because of unknown namespace", err)

		// A cancelled subscription gets no further events.
		r.must(subscription.Cancel())
		r.server.Put(configMap("b", "later"))
		r.wantEvents(&awaiting, "initial m3")

		// The feed of a removed informer accepts no subscribers.
		r.must(r.cache.RemoveInformer(t.Context(), &corev1.ConfigMap{}))
		time.Sleep(maxBackoff)
		_, err = feed.Subscribe(awaiting.handler())
		r.wantErrors("add an event handler", err)
	})
}

func TestAwaitWaitsForTheHandlerInEveryNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const handlerDuration = 3 * time.Second
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")}, configMap("b", "m"))
		began := time.Now()
		subscription, err := r.feed(cachedRead).Subscribe(toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { time.Sleep(handlerDuration) },
		})
		r.must(err)

		err = subscription.Await(r.timeout(time.Second), cache.AllNamespaces)
		expect.ErrorIs(t, "Await with a short timeout", err, context.DeadlineExceeded)

		r.must(subscription.Await(t.Context(), cache.AllNamespaces))
		expect.Equal(t, "time until Await returns", time.Since(began), handlerDuration)
	})
}

// A live read can return any object, so its feed ignores the cache's selectors. The feed drops
// annotations and managedFields, which may be large or confidential.
func TestFeedOfLiveReadsHasReducedMetadataOfAllObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{
			DefaultLabelSelector: selector("other-label"),
			DefaultFieldSelector: nameSelector("other-name"),
		})
		unselected := configMapOnNode("m", "n1")
		unselected.Annotations = map[string]string{"copy": "secret"}
		unselected.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "other"}}
		r.server.Put(unselected)
		var got metav1.ObjectMeta
		subscription, err := r.feed(liveRead).Subscribe(toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(obj any) { got = obj.(*metav1.PartialObjectMetadata).ObjectMeta },
		})
		r.must(err)

		// The feed answers no reads, so its failure does not hold up WaitForCacheSync.
		r.server.Refuse("configmaps", errOutOfOrder)
		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		expect.Equal(t, "WaitForCacheSync", r.cache.WaitForCacheSync(r.timeout(time.Second)), true)

		r.server.Refuse("configmaps", nil)
		r.must(subscription.Await(t.Context(), cache.AllNamespaces))
		expect.Equal(t, "labels", got.Labels, map[string]string{"node": "n1"})
		expect.Equal(t, "annotations", got.Annotations, nil)
		expect.Equal(t, "managedFields", got.ManagedFields, nil)

		// Nor does it have to remember the client's writes.
		r.mustDelete(unselected)
		expect.Equal(t, "unconfirmed writes", cache.UnconfirmedWrites(r.cache), 0)
	})
}

// The feed of live reads ignores selectors. If the user has set a field selector in any namespace,
// RBAC may forbid listing without it, so the feed offers no informer.
func TestFeedIsNoInformerIfFieldsAreSelected(t *testing.T) {
	type informerProvider interface {
		Informer() (cache.Informer, bool, error)
	}
	synctest.Test(t, func(t *testing.T) {
		selectorInB := map[string]cache.Config{"a": {}, "b": {FieldSelector: nameSelector("x")}}
		r := start(t, cache.Options{ByObject: map[client.Object]cache.ByObject{
			emptyConfigMap(apiutil.Typed):    {},
			emptyConfigMap(apiutil.Metadata): {Namespaces: selectorInB},
		}})

		_, available, err := r.feed(liveRead).(informerProvider).Informer()

		r.must(err)
		expect.Equal(t, "an informer is available", available, false)
	})
}

// When the server stops serving a kind, the cache treats it as removed only if the kind is optional
// or has subscribers alone. An ordinary handler could mistake that for the deletion of all objects.
func TestUninstalledKindIsEmptiedOnlyIfThatIsSafe(t *testing.T) {
	type testCase struct{ optional, hasSubscriber, hasHandler, wantRemoved bool }
	tests := map[string]testCase{
		"optional":               {optional: true, hasHandler: true, wantRemoved: true},
		"subscriber":             {hasSubscriber: true, wantRemoved: true},
		"handler":                {hasHandler: true, wantRemoved: false},
		"subscriber and handler": {hasSubscriber: true, hasHandler: true, wantRemoved: false},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")},
			configMap("a", "m1"), configMap("a", "m2"), configMap("b", "m3"))
		informer := r.informer(&corev1.ConfigMap{})
		feed := r.feed(cachedRead)
		registration := r.handle(informer, idleHandler())
		if tc.optional {
			r.extended().MarkOptional(&corev1.ConfigMap{})
		}
		if tc.hasSubscriber {
			r.subscribe(feed, new(eventLog))
		}
		if !tc.hasHandler {
			r.must(informer.RemoveEventHandler(registration))
			r.must(informer.RemoveEventHandler(registration)) // must not be counted twice
		}

		r.stopServingConfigMaps()
		time.Sleep(10 * time.Second)

		expect.Equal(t, "IsRemoved", feed.IsRemoved(), tc.wantRemoved)
		for _, stored := range []client.ObjectKey{key("a", "m1"), key("b", "m3")} {
			err := r.cache.Get(t.Context(), stored, &corev1.ConfigMap{})
			if tc.wantRemoved {
				r.wantExactError(`no matches for kind "ConfigMap" in version "v1"`, err)
			} else {
				r.must(err)
			}
		}
	})
}

// The informer for AllNamespaces excludes the named namespaces by a field selector. That selector
// is the cache's own, and says nothing about what RBAC allows.
func TestFeedIsAnInformerForAllNamespacesBesideANamedOne(t *testing.T) {
	type informerProvider interface {
		Informer() (cache.Informer, bool, error)
	}
	runWithAndWithout(t, "a user's field selector", func(t *testing.T, hasSelector bool) {
		namespaces := namespaceSet("a", cache.AllNamespaces)
		if hasSelector {
			namespaces[cache.AllNamespaces] = cache.Config{FieldSelector: nameSelector("x")}
		}
		r := start(t, cache.Options{DefaultNamespaces: namespaces})

		_, available, err := r.feed(liveRead).(informerProvider).Informer()

		r.must(err)
		expect.Equal(t, "an informer is available", available, !hasSelector)
	})
}

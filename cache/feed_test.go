// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

var (
	cachedRead = extension.Read{Kind: configMapKind, Into: &corev1.ConfigMap{}}
	liveRead   = extension.Read{Kind: configMapKind, Into: &corev1.ConfigMap{}, Live: true}
)

func (r *rig) feed(read extension.Read) extension.Feed {
	r.Helper()
	feed, err := r.extended().FeedOf(r.Context(), read)
	r.must(err)
	return feed
}

// subscribe adds a handler to a feed, and waits for the given namespaces.
func (r *rig) subscribe(feed extension.Feed, h *eventLog, namespaces ...string) extension.Subscription {
	r.Helper()
	subscription, err := feed.Subscribe(h.handler())
	r.must(err)
	for _, namespace := range namespaces {
		r.must(subscription.Await(r.Context(), namespace))
	}
	return subscription
}

func TestFeedIsTheKindThatAnswersTheRead(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{})

		r.wantErrors("not started", errorOf(r.extended().FeedOf(t.Context(), liveRead)))

		r.start()
		feeds := map[extension.Feed]bool{r.feed(liveRead): true}
		for _, form := range everyForm {
			obj, list := inForm(form)
			r.informer(obj)
			feed := r.feed(extension.Read{Kind: configMapKind, Into: obj})
			ofList := r.feed(extension.Read{Kind: configMapKind, Into: list, IsList: true})
			expect.Equal(t, fmt.Sprintf("%s: Get and List have the same feed", form), feed == ofList, true)
			expect.Equal(t, fmt.Sprintf("%s: Namespaced", form), feed.Namespaced(), true)
			feeds[feed] = true
		}
		expect.Equal(t, "feeds, one for each form and one for live reads", len(feeds), 4)

		r.must(r.cache.IndexField(t.Context(), cm("", ""), "node", node))
		_, metadata := inForm(apiutil.Metadata)
		byIndex := extension.Read{Kind: configMapKind, Into: metadata, IsList: true, Fields: fields.OneTermEqualSelector("node", "n")}
		expect.Equal(t, "metadata by a typed index has the typed feed", r.feed(byIndex) == r.feed(cachedRead), true)

		values, indexed := r.feed(byIndex).IndexValues(cmOn("m", "n1"), "node")
		expect.Equal(t, "values of the index", values, []string{"n1"})
		expect.Equal(t, "the index exists", indexed, true)
	})
}

func TestFeedStartsOnlyAwaitedNamespaces(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, inAAndB, threeMaps...)
		var first, second eventLog
		feed := r.feed(cachedRead)
		type version struct {
			Value string
			Known bool
		}
		versionOf := func(namespace, name string) (v version) {
			v.Value, v.Known = feed.Version(key(namespace, name))
			return v
		}
		values, indexed := feed.IndexValues(cm("a", "m1"), "node")

		expect.Equal(t, "values without an index", len(values), 0)
		expect.Equal(t, "the index exists", indexed, false)

		r.subscribe(feed, &second)
		subscription := r.subscribe(feed, &first, "b")
		r.want(first.events, "[initial m3]")
		r.want(second.take(), "[initial m3]")

		stored := r.server.Object("configmaps", "b", "m3").GetResourceVersion()
		expect.Equal(t, "version in the awaited namespace", versionOf("b", "m3"), version{Value: stored, Known: true})
		expect.Equal(t, "version of an absent object", versionOf("b", "absent"), version{Known: true})
		expect.Equal(t, "version in a namespace that is not awaited", versionOf("a", "m1"), version{Known: false})
		expect.Equal(t, "version outside the cache", versionOf("uncached", "m"), version{Known: true})

		r.failIn("configmaps", "a")
		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		expect.Equal(t, "version in a namespace that fails", versionOf("a", "m1"), version{Known: false})
		r.wantErrors("unable to watch: uncached because of unknown namespace", subscription.Await(t.Context(), "uncached"))

		r.must(subscription.Cancel())
		r.server.Put(configMap("b", "later"))
		r.want(first.take(), "[initial m3]")

		r.must(r.cache.RemoveInformer(t.Context(), cm("", "")))
		time.Sleep(maxBackoff)
		r.wantErrors("add an event handler", errorOf(feed.Subscribe(first.handler())))
	})
}

func TestAwaitWaitsForTheHandlerInEveryNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r, began := start(t, inAAndB, configMap("b", "m")), time.Now()

		slow, err := r.feed(cachedRead).Subscribe(toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) { time.Sleep(3 * time.Second) }})
		r.must(err)
		expect.ErrorIs(t, "Await for a second", slow.Await(r.timeout(time.Second), cache.AllNamespaces), context.DeadlineExceeded)

		r.must(slow.Await(t.Context(), cache.AllNamespaces))
		expect.Equal(t, "time until Await returns", time.Since(began), 3*time.Second)
	})
}

func TestFeedOfLiveReadsHasReducedMetadataOfAllObjects(t *testing.T) {
	within(t, func(t *testing.T) {
		named := fields.OneTermEqualSelector("metadata.name", "x")
		r := start(t, cache.Options{DefaultLabelSelector: selector("x"), DefaultFieldSelector: named})
		m := cmOn("m", "n1")
		m.Annotations, m.ManagedFields = map[string]string{"copy": "secret"}, []metav1.ManagedFieldsEntry{{Manager: "other"}}
		r.server.Put(m)
		var got metav1.ObjectMeta
		subscription, err := r.feed(liveRead).Subscribe(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
			got = obj.(*metav1.PartialObjectMetadata).ObjectMeta
		}})
		r.must(err)
		r.server.Refuse("configmaps", errOutOfOrder)

		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		expect.Equal(t, "WaitForCacheSync", r.cache.WaitForCacheSync(r.timeout(time.Second)), true) // it answers no read

		r.server.Refuse("configmaps", nil)
		r.must(subscription.Await(t.Context(), cache.AllNamespaces), r.client.Delete(t.Context(), m))
		expect.Equal(t, "labels", got.Labels, map[string]string{"node": "n1"})
		expect.Equal(t, "annotations", got.Annotations, nil)
		expect.Equal(t, "managedFields", got.ManagedFields, nil)
		expect.Equal(t, "unconfirmed writes", cache.UnconfirmedWrites(r.cache), 0)
	})
}

func TestFeedIsNoInformerIfFieldsAreSelected(t *testing.T) {
	within(t, func(t *testing.T) {
		named := map[string]cache.Config{"a": {}, "b": {FieldSelector: fields.OneTermEqualSelector("metadata.name", "x")}}
		by := map[client.Object]cache.ByObject{cm("", ""): {}, newObject(apiutil.Metadata, "", ""): {Namespaces: named}}
		feed := start(t, cache.Options{ByObject: by}).feed(liveRead)

		_, ok, err := feed.(interface {
			Informer() (cache.Informer, bool, error)
		}).Informer()

		if ok || err != nil {
			t.Errorf("got %t, %v; want no informer and no error", ok, err)
		}
	})
}

// A kind that is uninstalled looks empty if it is optional, or if only TrackReads would hear of that.
func TestUninstalledKindIsEmptiedOnlyIfThatIsSafe(t *testing.T) {
	for name, c := range map[string]struct{ optional, tracked, handled, removed bool }{
		"optional":            {optional: true, handled: true, removed: true},
		"tracked":             {tracked: true, removed: true},
		"handled":             {handled: true, removed: false},
		"tracked and handled": {tracked: true, handled: true, removed: false},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, inAAndB, threeMaps...)
				informer, feed := r.informer(cm("", "")), r.feed(cachedRead)
				registration := r.handle(informer, new(eventLog).handler())
				if c.optional {
					r.extended().MarkOptional(cm("", ""))
				}
				if c.tracked {
					r.subscribe(feed, new(eventLog))
				}
				if !c.handled {
					r.must(informer.RemoveEventHandler(registration), informer.RemoveEventHandler(registration))
				}
				r.server.Refuse("configmaps", servertest.Failure(404, metav1.StatusReasonNotFound, "no such resource"))
				r.server.Expire("configmaps")

				time.Sleep(10 * time.Second)
				expect.Equal(t, "IsRemoved", feed.IsRemoved(), c.removed)

				var want error
				if c.removed {
					want = &meta.NoKindMatchError{GroupKind: configMapKind.GroupKind(), SearchedVersions: []string{"v1"}}
				}
				for _, stored := range []client.ObjectKey{key("a", "m1"), key("b", "m3")} {
					r.want(r.cache.Get(t.Context(), stored, cm("", "")), want)
				}
			})
		})
	}
}

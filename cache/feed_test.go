// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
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
			r.want(feed == r.feed(extension.Read{Kind: configMapKind, Into: list, IsList: true}) && feed.Namespaced(), true)
			feeds[feed] = true
		}
		r.want(len(feeds), 4)
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "node", node))
		_, metadata := inForm(apiutil.Metadata)
		byIndex := extension.Read{Kind: configMapKind, Into: metadata, IsList: true, Fields: fields.OneTermEqualSelector("node", "n")}
		r.want(r.feed(byIndex) == r.feed(cachedRead), true)
		r.want(fmt.Sprint(r.feed(byIndex).IndexValues(cmOn("m", "n1"), "node")), "[n1] true")
	})
}

func TestFeedStartsOnlyAwaitedNamespaces(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, inAAndB, threeMaps...)
		var first, second eventLog
		feed := r.feed(cachedRead)
		version := func(namespace, name string) string { return fmt.Sprint(feed.Version(key(namespace, name))) }
		r.want(fmt.Sprint(feed.IndexValues(cm("a", "m1"), "node")), "[] false")
		r.subscribe(feed, &second)
		subscription := r.subscribe(feed, &first, "b")
		r.want(first.events, "[initial m3]")
		r.want(second.take(), "[initial m3]")
		r.want(version("b", "m3"), fmt.Sprint(r.server.Object("configmaps", "b", "m3").GetResourceVersion(), true))
		r.want([]string{version("b", "absent"), version("a", "m1"), version("uncached", "m")}, "[true false true]")
		r.failIn("configmaps", "a")
		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		r.want(version("a", "m1"), "false")
		r.wantErrors("unable to watch: uncached because of unknown namespace", subscription.Await(t.Context(), "uncached"))
		r.must(subscription.Cancel())
		r.server.Put(configMap("b", "later"))
		r.want(first.take(), "[initial m3]")
		r.must(r.cache.RemoveInformer(t.Context(), cm("", "")))
		time.Sleep(maxBackoff)
		r.wantErrors("takes no handler", errorOf(feed.Subscribe(first.handler())))
	})
}

func TestAwaitWaitsForTheHandlerInEveryNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r, began := start(t, inAAndB, configMap("b", "m")), time.Now()
		slow, err := r.feed(cachedRead).Subscribe(toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) { time.Sleep(3 * time.Second) }})
		r.must(err)
		r.want(errors.Is(slow.Await(r.timeout(time.Second), cache.AllNamespaces), context.DeadlineExceeded), true)
		r.must(slow.Await(t.Context(), cache.AllNamespaces))
		r.want(time.Since(began), "3s")
	})
}

func TestFeedOfLiveReadsHasReducedMetadataOfAllObjects(t *testing.T) {
	within(t, func(t *testing.T) {
		named := fields.OneTermEqualSelector("metadata.name", "x")
		r := start(t, cache.Options{DefaultLabelSelector: selector("x"), DefaultFieldSelector: named})
		m := cmOn("m", "n1")
		m.Annotations, m.ManagedFields = map[string]string{"copy": "secret"}, []metav1.ManagedFieldsEntry{{Manager: "other"}}
		r.server.Put(m)
		var got string
		subscription, err := r.feed(liveRead).Subscribe(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
			seen := obj.(*metav1.PartialObjectMetadata)
			got = fmt.Sprint(seen.Labels, seen.Annotations, seen.ManagedFields)
		}})
		r.must(err)
		r.server.Refuse("configmaps", errOutOfOrder)
		r.wantErrors("out of order", subscription.Await(r.timeout(time.Second), "a"))
		r.want(r.cache.WaitForCacheSync(r.timeout(time.Second)), true) // it answers no read
		r.server.Refuse("configmaps", nil)
		r.must(subscription.Await(t.Context(), cache.AllNamespaces), r.client.Delete(t.Context(), m))
		r.want(got, "map[node:n1] map[] []")
		r.want(cache.UnconfirmedWrites(r.cache), 0)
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
			t.Errorf("got %t, %v", ok, err)
		}
	})
}

// A kind that is uninstalled looks empty if it is optional, or if only TrackReads would hear of that.
func TestUninstalledKindIsEmptiedOnlyIfThatIsSafe(t *testing.T) {
	for name, c := range map[string]struct{ optional, tracked, handled, removed bool }{
		"optional": {true, false, true, true}, "tracked": {false, true, false, true},
		"handled": {false, false, true, false}, "tracked and handled": {false, true, true, false},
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
				r.want(feed.IsRemoved(), c.removed)
				want := map[bool]error{true: &meta.NoKindMatchError{GroupKind: configMapKind.GroupKind(), SearchedVersions: []string{"v1"}}}
				for _, stored := range []client.ObjectKey{key("a", "m1"), key("b", "m3")} {
					r.want(r.cache.Get(t.Context(), stored, cm("", "")), want[c.removed])
				}
			})
		})
	}
}

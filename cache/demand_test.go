// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

// namespacesRead returns the namespaces of all lists and watches so far, with "*" for all.
func (r *rig) namespacesRead() []string {
	synctest.Wait()
	seen := map[string]bool{}
	for _, q := range r.server.Requests() {
		if name := q.Namespace; q.Verb == servertest.Watch || q.Verb == servertest.List {
			if name == "" {
				name = "*"
			}
			seen[name] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

func TestReadStartsOnlyItsNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}, cache.AllNamespaces: {}}}, threeMaps...)
		r.want(r.get("a", "m1").Name, "m1")
		r.must(r.client.Create(t.Context(), cm("b", "own")))
		r.wantSync()
		time.Sleep(time.Minute)
		r.want(r.namespacesRead(), "[a]")
		r.want(r.list(client.InNamespace("b")), "[b/m3 b/own]")
		r.want(r.namespacesRead(), "[a b]")
		r.wantMissing("c", "m")
		r.want(r.namespacesRead(), "[* a b]")
		r.want(r.list(), "[a/m1 a/m2 b/m3 b/own]")
	})
}

// An informer stands for all namespaces, also if a read has started one of them before.
func TestInformerAfterReadInOneNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}}, threeMaps...)
		r.get("a", "m1")
		r.wantMissing("", "m1")
		r.want(r.namespacesRead(), "[a]")
		r.server.Refuse("configmaps", servertest.Failure(500, "InternalError", "out of order"))
		informer := r.informer(cm("", ""), cache.BlockUntilSynced(false))
		var h eventLog
		registration := r.handle(informer, h.handler())
		r.want(sorted(h.take()), "[initial m1 initial m2]")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r.want([]bool{informer.HasSynced(), registration.HasSynced(), r.cache.WaitForCacheSync(ctx)}, "[false false false]")
		r.server.Refuse("configmaps", nil)
		time.Sleep(maxBackoff)
		r.want(h.take(), "[initial m3]")
		r.want([]bool{informer.HasSynced(), registration.HasSynced(), r.cache.WaitForCacheSync(t.Context())}, "[true true true]")
	})
}

// Live reads, too, stay in the namespace that the field selector names.
func TestFieldSelectorOnTheNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("metadata.namespace", "a")}, threeMaps...)
		r.must(r.client.Create(t.Context(), cm("a", "own")))
		r.want(r.list(), "[a/m1 a/m2 a/own]")
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) { return nil, context.DeadlineExceeded })
		r.wantFailure(r.client.Create(t.Context(), cm("b", "m1"))) // its outcome is unknown
		r.server.Intercept(nil)
		r.wantMissing("b", "m1")
		r.want(r.namespacesRead(), "[a]")
	})
}

// The text of labels.Nothing() selects everything, so own writes are selected too.
func TestLabelSelectorWithoutText(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultLabelSelector: labels.Nothing()}, configMap("a", "m"))
		r.must(r.client.Create(t.Context(), cm("a", "own")))
		r.want(r.list(), "[a/m a/own]")
	})
}

func TestKindTwiceInByObject(t *testing.T) {
	within(t, func(t *testing.T) {
		log, by := logged(), cache.ByObject{Label: selector("x=1")}
		r := start(t, cache.Options{ByObject: map[client.Object]cache.ByObject{&corev1.ConfigMap{}: by, &corev1.ConfigMap{}: by}}, threeMaps...)
		r.want(r.list(), "[a/m1]")
		r.wantInText(log(), "twice", true)
	})
}

func TestMetadataListByTypedIndex(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m", data("k", "v")), configMap("a", "n"))
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "k", func(o client.Object) []string { return []string{o.(*corev1.ConfigMap).Data["k"]} }))
		obj, list := inForm(apiutil.Metadata)
		for range 2 { // without and with an informer of the metadata
			r.must(r.client.List(t.Context(), list, client.MatchingFields{"k": "v"}))
			r.want(keysOf(t, list), "[a/m]")
			r.informer(obj)
		}
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The cache sends requests only for the namespaces that a program needs, because the program may
// have no permissions in the others. Each test runs a cache against an in-memory API server.

var configMapsInAAndB = []map[string]any{
	configMap("a", "m1"), configMap("a", "m2"), configMap("b", "m3"),
}

// wantRequestedNamespaces checks the namespaces of all lists and watches so far. "*" means all.
func (r *rig) wantRequestedNamespaces(want ...string) {
	r.Helper()
	synctest.Wait()
	requested := map[string]bool{}
	for _, req := range r.server.Requests() {
		if req.Verb == servertest.Watch || req.Verb == servertest.List {
			requested[cmp.Or(req.Namespace, "*")] = true
		}
	}
	expect.Equal(r.T, "requested namespaces", slices.Sorted(maps.Keys(requested)), want)
}

func TestReadStartsOnlyItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := cache.Options{DefaultNamespaces: namespaceSet("a", "b", cache.AllNamespaces)}
		r := start(t, opts, configMapsInAAndB...)

		// A read starts a namespace. A write, WaitForCacheSync and the passing of time do not.
		expect.Equal(t, "name", r.get("a", "m1").Name, "m1")
		r.mustCreate(cm("b", "own"))
		r.wantSync()
		time.Sleep(time.Minute)
		r.wantRequestedNamespaces("a")

		r.wantListed([]string{"b/m3", "b/own"}, client.InNamespace("b"))
		r.wantRequestedNamespaces("a", "b")

		// The entry AllNamespaces covers every namespace that is not named.
		r.wantMissing("c", "m")
		r.wantRequestedNamespaces("*", "a", "b")
		r.wantListed([]string{"a/m1", "a/m2", "b/m3", "b/own"})
	})
}

// GetInformer covers all namespaces. It has not synced just because a read has loaded one of them.
func TestInformerAfterReadInOneNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")}, configMapsInAAndB...)
		r.get("a", "m1")
		r.wantMissing("", "m1") // a key without a namespace starts nothing
		r.wantRequestedNamespaces("a")

		// While the server fails, the informer cannot load b.
		r.server.Refuse("configmaps", errOutOfOrder)
		informer := r.informer(&corev1.ConfigMap{}, cache.BlockUntilSynced(false))
		events := new(eventLog)
		registration := r.handle(informer, events.handler())

		expect.Equal(t, "events without b", sorted(events.take()), []string{"initial m1", "initial m2"})
		expect.Equal(t, "informer synced without b", informer.HasSynced(), false)
		expect.Equal(t, "handler synced without b", registration.HasSynced(), false)
		r.wantNoSyncWithin(time.Second)

		// The server recovers.
		r.server.Refuse("configmaps", nil)
		time.Sleep(maxBackoff)

		r.wantEvents(events, "initial m3")
		expect.Equal(t, "informer synced with b", informer.HasSynced(), true)
		expect.Equal(t, "handler synced with b", registration.HasSynced(), true)
		r.wantSync()
	})
}

// A field selector on metadata.namespace confines all requests to that namespace, including those
// that look up the client's own writes while the watch is late.
func TestFieldSelectorOnTheNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		onlyInA := fields.OneTermEqualSelector("metadata.namespace", "a")
		r := startWithoutEvents(t, cache.Options{DefaultFieldSelector: onlyInA}, configMapsInAAndB...)

		r.mustCreate(cm("a", "own"))
		r.wantListed([]string{"a/m1", "a/m2", "a/own"})

		// A write in b times out. Its outcome is unknown, but does not matter to this cache.
		r.failRequests(http.MethodPost, context.DeadlineExceeded)
		r.wantFailure(r.client.Create(t.Context(), cm("b", "m1")))
		r.wantMissing("b", "m1")

		r.wantRequestedNamespaces("a")
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// With NamespaceSelector, the cache watches Namespaces and keeps informers for those that match.
// The tests use an in-memory server and a fake clock. prepare creates a cache without starting it.

// isUnwatched reports whether a read has failed because its namespace is currently not selected.
// A controller need not retry then, since it gets new events if the namespace is selected again.
func isUnwatched(err error) bool {
	return errors.As(err, new(interface{ UnwatchedNamespace() string }))
}

// A namespace that starts to match gets the existing handlers and indexes. One that stops matching
// disappears without delete events, and leaves no goroutines behind.
func TestNamespacesComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds = 20
		opts := cache.Options{
			NamespaceSelector: selector("managed=yes"),
			DefaultNamespaces: namespaceSet("own"),
		}
		r := prepare(t, opts,
			labelledNamespace("a", "managed=yes"), labelledNamespace("b", "managed=no"),
			configMap("a", "one"), configMap("b", "two"), configMap("own", "three"))
		events := new(eventLog)
		registration := r.handle(r.informer(&corev1.ConfigMap{}), events.handler())
		r.addIndex("all", func(client.Object) []string { return []string{"x"} })
		allByIndex := client.MatchingFields{"all": "x"}

		r.start()
		<-registration.HasSyncedChecker().Done()
		expect.Equal(t, "events at sync", sorted(events.events), []string{"initial one", "initial three"})
		events.take() // discards them
		goroutinesBefore := runtime.NumGoroutine()

		for range rounds {
			r.server.Put(labelledNamespace("b", "managed=yes"))
			r.wantEvents(events, "initial two")
			r.wantListed([]string{"a/one", "b/two", "own/three"}, allByIndex)

			r.server.Put(labelledNamespace("b", "managed=no"))
			r.wantNoEvents(events)
			r.wantListed([]string{"a/one", "own/three"}, allByIndex)
			err := r.tryGet("b", "two")
			r.wantExactError("unable to get: b/two because of unknown namespace for the cache", err)
			r.wantError("an UnwatchedError", isUnwatched, err)
		}

		wantBelow(t, "new goroutines", runtime.NumGoroutine()-goroutinesBefore, rounds/2)
		expect.Equal(t, "lists, of a, own and each round's b", r.gauge("relists_total"), 2+rounds)
	})
}

// If no namespace matches, Lists are empty. Cluster-scoped kinds can still be read.
func TestNoNamespaceIsSelected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inAllNamespaces := cache.ByObject{Namespaces: map[string]cache.Config{}}
		opts := cache.Options{
			NamespaceSelector: selector("managed=yes"),
			ByObject:          map[client.Object]cache.ByObject{&corev1.Pod{}: inAllNamespaces},
		}
		r := start(t, opts, labelledNamespace("a", "managed=no"), configMap("a", "one"))

		r.wantListed(nil)
		r.must(r.client.Get(t.Context(), key("", "a"), &corev1.Namespace{}))

		// A controller of Pods would get no new events if a were selected, so it has to retry.
		r.handle(r.informer(&corev1.Pod{}), idleHandler())
		if err := r.tryGet("a", "one"); isUnwatched(err) {
			t.Errorf("got the UnwatchedError %q, want an ordinary error", err)
		}
	})
}

// Errors name NamespaceSelector if it is invalid, or if the cache may not list Namespaces.
func TestBadNamespaceSelector(t *testing.T) {
	invalid := map[string]cache.Options{
		"selects nothing": {NamespaceSelector: labels.Nothing()},
		"combined with AllNamespaces": {
			NamespaceSelector: selector("managed"),
			DefaultNamespaces: namespaceSet(cache.AllNamespaces),
		},
	}
	runCases(t, invalid, func(t *testing.T, opts cache.Options) {
		_, err := cache.New(servertest.New().Config(), opts)

		expect.Contains(t, "error of New", fmt.Sprint(err), "NamespaceSelector")
	})

	runCase(t, "Namespaces are forbidden", func(t *testing.T) {
		const wantPrefix = "list namespaces matching NamespaceSelector: "
		r := prepare(t, cache.Options{NamespaceSelector: selector("managed")})
		r.server.Refuse("namespaces", forbidden("no rights"))
		r.start()

		// The first read may get the informer's error. The second always sends its own request.
		for range 2 {
			err := r.tryList()

			r.wantError("Forbidden", apierrors.IsForbidden, err)
			if !strings.HasPrefix(err.Error(), wantPrefix) {
				t.Errorf("got the error %q, want the prefix %q", err, wantPrefix)
			}
		}
	})
}

// Reads stop waiting for a namespace that no longer matches: a List leaves it out, and a Get fails.
func TestNamespaceLeavesWhileReadsWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		podsOnlyInB := map[client.Object]cache.ByObject{&corev1.Pod{}: {Namespaces: namespaceSet("b")}}
		r := start(t, cache.Options{NamespaceSelector: selector("managed=yes"), ByObject: podsOnlyInB},
			labelledNamespace("a", "managed=yes"), configMap("a", "m"))

		// More namespaces may come, so the cache cannot hand out the single informer of a.
		_, isShared := r.informer(&corev1.ConfigMap{}).(toolscache.SharedIndexInformer)
		expect.Equal(t, "the informer is a SharedIndexInformer", isShared, false)

		// The selector does not apply to Nodes and Pods. No label would make Pods in a readable.
		r.handle(r.sharedInformer(&corev1.Node{}), idleHandler())
		err := r.client.Get(t.Context(), key("a", "p"), &corev1.Pod{})
		r.wantErrors("unknown namespace", err)
		expect.Equal(t, "the error is an UnwatchedError", isUnwatched(err), false)
		r.informer(&corev1.Pod{})

		// b matches for one second, during which its informer cannot sync.
		r.failIn("configmaps", "b")
		r.server.Put(labelledNamespace("b", "managed=yes"))
		synctest.Wait()
		r.mustCreate(cm("a", "gone"))
		r.mustDelete(cm("a", "gone")) // leaves an unconfirmed write for the metric below
		time.AfterFunc(time.Second, func() { r.server.Put(labelledNamespace("b", "managed=no")) })
		getResult := make(chan error, 1)
		go func() { getResult <- r.tryGet("b", "m") }()

		r.wantListed([]string{"a/m"})
		err = <-getResult
		unwatchedErr, ok := errors.AsType[extension.UnwatchedError](err)
		if !ok {
			t.Fatalf("the waiting Get returned %v, want an UnwatchedError", err)
		}
		expect.Equal(t, "unwatched namespace", unwatchedErr.UnwatchedNamespace(), "b")

		// When a leaves too, its counters stay in the metrics, but its gauges do not.
		r.server.Put(labelledNamespace("a", "managed=no"))
		synctest.Wait()
		expect.Equal(t, "reads_total", r.gauge("reads_total"), 1)
		expect.Equal(t, "unconfirmed_writes", r.gauge("unconfirmed_writes"), 0)

		// The informer of ConfigMaps also reports a failure of the watch of Namespaces.
		r.server.Refuse("namespaces", errOutOfOrder)
		r.server.Expire("namespaces")
		time.Sleep(10 * time.Second)
		r.wantErrors("out of order", lastError(r.informer(&corev1.ConfigMap{})))
	})
}

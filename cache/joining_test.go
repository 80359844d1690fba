// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A namespace is joining if the client has made it match NamespaceSelector, but the watch of
// Namespaces has not delivered that change. It has no informer yet, so its reads go to the server.
// The tests use a fake clock, and pause and resume the watch with server.Hold and server.Release.

// startWithPausedNamespaces returns a cache of the namespaces with managed=yes, whose watch of
// Namespaces is paused. It holds the ConfigMap old/one, and has the index "name".
func startWithPausedNamespaces(t *testing.T) *rig {
	opts := cache.Options{NamespaceSelector: selector("managed=yes"), SkipForbiddenNamespaces: true}
	r := start(t, opts,
		labelledNamespace("old", "managed=yes"),
		labelledNamespace("unselected", "managed=no"),
		configMap("old", "one"))
	r.addIndex("name", indexByName)
	r.wantListed([]string{"old/one"})
	r.server.Hold("namespaces")
	return r
}

func managedNamespace(name string) *corev1.Namespace {
	return &corev1.Namespace{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"managed": "yes"}},
	}
}

// Reads give the same results while a namespace is joining as they do afterwards.
func TestReadsShowANamespaceBeforeItsEvent(t *testing.T) {
	waysToJoin := map[string]func(*rig){
		"created": func(r *rig) { r.mustCreate(managedNamespace("new")) },
		"labelled": func(r *rig) {
			r.server.Put(labelledNamespace("new", "managed=no"))
			r.mustPatch(managedNamespace("new"), `{"metadata":{"labels":{"managed":"yes"}}}`)
		},
		"created by the last leader": func(r *rig) {
			r.server.Put(labelledNamespace("new", "managed=yes"))
			r.catchUp()
		},
	}
	runCases(t, waysToJoin, func(t *testing.T, join func(*rig)) {
		r := startWithPausedNamespaces(t)
		events := r.recordEvents(&corev1.ConfigMap{})
		r.wantEvents(events, "initial one")
		checkReads := func() {
			t.Helper()
			r.wantListed([]string{"new/two", "old/one"})
			r.wantListed([]string{"new/two"}, client.InNamespace("new"))
			r.wantListed([]string{"new/two"}, client.MatchingFields{"name": "two"})
			r.wantFound("new", "two")
			r.wantMissing("new", "absent")
			r.wantError("an UnwatchedError", isUnwatched, r.tryGet("unselected", "x"))
		}

		join(r)
		r.mustCreate(cm("new", "two"))

		checkReads()
		time.Sleep(5 * time.Minute)
		checkReads()

		// After the event, the namespace has an informer.
		r.server.Release("namespaces")
		r.wantEvents(events, "initial two")
		r.wantNoRequestsDuring(checkReads)
	})
}

// Reads that do not involve a joining namespace neither wait nor ask the server.
func TestLateNamespacesLeaveOtherReadsCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPausedNamespaces(t)
		began := time.Now()

		unselected := managedNamespace("foreign")
		unselected.Labels["managed"] = "no"
		r.mustCreate(unselected)
		r.wantNoRequestsDuring(func() { r.wantListed([]string{"old/one"}) })

		r.mustCreate(managedNamespace("new"))
		r.mustCreate(cm("new", "two"))
		r.wantNoRequestsDuring(func() {
			r.wantFound("old", "one")
			r.wantListed([]string{"old/one"}, client.InNamespace("old"))
			r.wantListed([]string{"old/one"}, client.DisableReadYourWritesConsistency)
		})

		expect.Equal(t, "total wait", time.Since(began), 0)
	})
}

// A List fails if a joining namespace cannot be read, unless SkipForbiddenNamespaces covers that.
func TestFailuresInANamespaceBeforeItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPausedNamespaces(t)
		r.mustCreate(managedNamespace("new"))
		r.mustCreate(cm("new", "two"))

		for _, resource := range []string{"namespaces", "configmaps"} {
			r.server.Refuse(resource, errOutOfOrder)
			if err := r.tryList(); err == nil {
				t.Fatalf("List has succeeded while reads of %s fail, want an error", resource)
			}
			r.server.Refuse(resource, nil)
		}

		r.forbidNamespace("new") // its RoleBinding does not exist yet
		r.wantListed([]string{"old/one"})
		synctest.Wait()
	})
}

// A List sends one request for the selected Namespaces, and one for each that has no informer.
func TestSeveralNamespacesJoinAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := cache.Options{
			NamespaceSelector: selector("managed"),
			DefaultNamespaces: namespaceSet("own"),
		}
		r := start(t, opts, configMap("a", "m"), configMap("b", "m"), configMap("own", "m"))
		r.fillCache()
		r.server.Hold("namespaces")

		// The label has no effect on an object of another kind.
		r.mustCreate(&corev1.Node{ObjectMeta: managedNamespace("node").ObjectMeta})
		r.wantListFromMemory([]string{"own/m"})

		// a and b join, whereas "own" is already cached.
		for _, name := range []string{"a", "b", "own"} {
			r.mustCreate(managedNamespace(name))
		}
		got := r.costOf(func() {
			r.informer(&corev1.ConfigMap{})
			r.wantMissing("", "m")
			r.wantFound("own", "m")
			r.wantErrors("unknown namespace", r.tryGet("a", "m", client.DisableReadYourWritesConsistency))
		})
		expect.Equal(t, "cost of calls that need no joining namespace", got, noCost)
		r.wantListAtCost([]string{"a/m", "b/m", "own/m"}, cost{
			Wait:  eventWait,
			Lists: []string{"namespace=* managed", "namespace=a", "namespace=b"},
		})
		r.server.Release("namespaces")
		synctest.Wait()

		// If the event arrives during the wait, no list is needed.
		r.server.Hold("namespaces")
		r.mustCreate(managedNamespace("c"))
		time.AfterFunc(time.Millisecond, func() { r.server.Release("namespaces") })
		r.wantListAtCost(nil, cost{Wait: time.Millisecond}, client.InNamespace("c"))
	})
}

// Exactly one of two shards finds an object. If they divide the namespaces, only that one asks.
func TestJoiningNamespacesAreDividedAmongShards(t *testing.T) {
	type testCase struct {
		shardBy   string
		wantLists int
	}
	tests := map[string]testCase{
		"by namespace": {shardBy: "object.metadata.namespace", wantLists: 1},
		"by UID":       {shardBy: "object.metadata.uid", wantLists: 2},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		found, lists := 0, 0
		for _, lowerHalf := range []bool{true, false} {
			shard := always(half(tc.shardBy, lowerHalf)) // half of the hash range, for every kind
			opts := cache.Options{NamespaceSelector: selector("managed"), Shard: shard}
			r := start(t, opts, configMap("a", "m"))
			r.fillCache()
			r.server.Hold("namespaces")
			r.mustCreate(managedNamespace("a"))

			found += len(r.list())
			lists += r.server.Count("LIST configmaps")
		}

		expect.Equal(t, "objects that both shards find together", found, 1)
		expect.Equal(t, "lists that both shards send together", lists, tc.wantLists)
	})
}

// If NewInformer fails for a namespace, reads must fail instead of silently leaving it out.
func TestNamespaceThatGetsNoInformerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := withCustomInformer(func(informer sharedInformer, obj runtime.Object) sharedInformer {
			if apiutil.FormOf(obj) == apiutil.Typed { // all but the cache's own watch of Namespaces
				return nil
			}
			return informer
		})
		opts.NamespaceSelector = selector("managed")
		readLog := logged()
		r := start(t, opts)
		r.informer(&corev1.ConfigMap{}) // succeeds, because no namespace is selected yet

		r.server.Hold("namespaces")
		r.mustCreate(managedNamespace("a"))
		r.wantErrors("NewInformer", r.tryList())

		r.server.Release("namespaces")
		synctest.Wait()
		r.wantErrors("NewInformer", r.tryList())
		r.wantErrors("NewInformer", r.cache.IndexField(t.Context(), &corev1.Pod{}, "name", indexByName))
		reports := strings.Count(readLog(), "A selected namespace cannot be cached")
		expect.Equal(t, "reports in the log", reports, 1)
	})
}

// The same holds if the namespace's event arrives while the read is waiting for it.
func TestNamespaceThatGetsNoInformerDuringAReadIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := withCustomInformer(func(informer sharedInformer, obj runtime.Object) sharedInformer {
			if apiutil.FormOf(obj) == apiutil.Typed { // all but the cache's own watch of Namespaces
				return nil
			}
			return informer
		})
		opts.NamespaceSelector = selector("managed")
		r := start(t, opts)
		r.informer(&corev1.ConfigMap{})
		r.server.Hold("namespaces")
		r.mustCreate(managedNamespace("a"))
		time.AfterFunc(eventWait/2, func() { r.server.Release("namespaces") })

		err := r.tryList()

		r.wantErrors("NewInformer", err)
	})
}

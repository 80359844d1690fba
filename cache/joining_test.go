// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// withLateNamespaces returns a cache of the namespace "old", whose watch of namespaces brings no more events.
func withLateNamespaces(t *testing.T) *rig {
	opts := cache.Options{NamespaceSelector: selector("managed=yes"), SkipForbiddenNamespaces: true}
	r := start(t, opts, tenant("old", "yes"), tenant("unlabelled", "no"), configMap("old", "one"))
	r.must(r.cache.IndexField(t.Context(), cm("", ""), "name", func(obj client.Object) []string { return []string{obj.GetName()} }))
	r.want(r.list(), "[old/one]")
	r.server.Hold("namespaces")
	return r
}

func managed(name, value string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"managed": value}}}
}

func TestReadsShowANamespaceBeforeItsEvent(t *testing.T) {
	for name, join := range map[string]func(r *rig){
		"created": func(r *rig) { r.must(r.client.Create(r.Context(), managed("new", "yes"))) },
		"labelled": func(r *rig) {
			r.server.Put(tenant("new", "no"))
			r.must(r.client.Patch(r.Context(), managed("new", "yes"), client.MergeFrom(managed("new", "no"))))
		},
		"created by the last leader": func(r *rig) {
			r.server.Put(tenant("new", "yes"))
			r.catchUp()
		},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := withLateNamespaces(t)
				var h eventLog
				r.handle(r.informer(cm("", "")), h.handler())
				h.take()
				join(r)
				r.must(r.client.Create(t.Context(), cm("new", "two")))
				check := func() {
					r.Helper()
					r.want(r.list(), "[new/two old/one]")
					r.want(r.list(client.InNamespace("new")), "[new/two]")
					r.want(r.list(client.MatchingFields{"name": "two"}), "[new/two]")
					r.wantFound("new", "two")
					r.wantMissing("new", "absent")
					r.wantError("an unwatched namespace", isUnwatched, r.client.Get(t.Context(), key("unlabelled", "x"), cm("", "")))
				}
				check()
				time.Sleep(5 * time.Minute) // virtual time
				check()

				r.server.Release("namespaces")
				r.want(h.take(), "[initial two]")
				r.server.Forget()
				check()
				r.want(r.server.Count(""), 0)
			})
		})
	}
}

func TestLateNamespacesLeaveOtherReadsCached(t *testing.T) {
	within(t, func(t *testing.T) {
		r := withLateNamespaces(t)
		r.must(r.client.Create(t.Context(), managed("foreign", "no")))
		r.server.Forget()
		began := time.Now()
		r.want(r.list(), "[old/one]")
		r.want(r.server.Count(""), 0)

		r.must(r.client.Create(t.Context(), managed("new", "yes")), r.client.Create(t.Context(), cm("new", "two")))
		r.server.Forget()
		r.wantFound("old", "one")
		r.want(r.list(client.InNamespace("old")), "[old/one]")
		r.want(r.list(client.DisableReadYourWritesConsistency), "[old/one]")
		r.want(r.server.Count(""), 0)
		r.want(time.Since(began), "0s")
	})
}

func TestFailuresInANamespaceBeforeItsEvent(t *testing.T) {
	within(t, func(t *testing.T) {
		r := withLateNamespaces(t)
		r.must(r.client.Create(t.Context(), managed("new", "yes")), r.client.Create(t.Context(), cm("new", "two")))
		for _, resource := range []string{"namespaces", "configmaps"} {
			r.server.Refuse(resource, servertest.Failure(http.StatusInternalServerError, "", "broken"))
			r.wantFailure(r.client.List(t.Context(), &corev1.ConfigMapList{}))
			r.server.Refuse(resource, nil)
		}
		forbid(r.server, "new") // its role binding has not arrived
		r.want(r.list(), "[old/one]")
		synctest.Wait()
	})
}

func TestSeveralNamespacesJoinAtOnce(t *testing.T) {
	within(t, func(t *testing.T) {
		opts := cache.Options{NamespaceSelector: selector("managed"), DefaultNamespaces: map[string]cache.Config{"own": {}}}
		r := start(t, opts, configMap("a", "m"), configMap("b", "m"), configMap("own", "m"))
		r.list()
		r.server.Hold("namespaces")

		r.must(r.client.Create(t.Context(), &corev1.Node{ObjectMeta: managed("node", "yes").ObjectMeta}))
		r.wantList("[own/m]", fromTheStore)

		for _, name := range []string{"a", "b", "own"} {
			r.must(r.client.Create(t.Context(), managed(name, "yes")))
		}
		expect.Equal(t, "cost of calls that need no joining namespace", r.costOf(func() {
			r.informer(cm("", ""))
			expect.Equal(t, "m without a namespace", r.get("", "m"), nil)
			expect.Equal(t, "own/m is found", r.get("own", "m") != nil, true)
			r.wantErrors("unknown namespace", r.client.Get(t.Context(), key("a", "m"), cm("", ""), client.DisableReadYourWritesConsistency))
		}), free)
		r.wantListAtCost([]string{"a/m", "b/m", "own/m"},
			cost{Wait: 100 * time.Millisecond, Lists: []string{"namespace=* managed", "namespace=a", "namespace=b"}})

		r.server.Release("namespaces")
		synctest.Wait()

		r.server.Hold("namespaces")
		r.must(r.client.Create(t.Context(), managed("c", "yes")))
		time.AfterFunc(time.Millisecond, func() { r.server.Release("namespaces") })
		r.wantListAtCost(nil, cost{Wait: time.Millisecond}, client.InNamespace("c"))
	})
}

func TestJoiningNamespacesAreDividedAmongShards(t *testing.T) {
	for field, wantLists := range map[string]int{"object.metadata.namespace": 1, "object.metadata.uid": 2} {
		t.Run(field, func(t *testing.T) {
			within(t, func(t *testing.T) {
				found, asked := 0, 0
				for _, lower := range []bool{true, false} {
					r := start(t, cache.Options{NamespaceSelector: selector("managed"), Shard: always(half(field, lower))}, configMap("a", "m"))
					r.list()
					r.server.Hold("namespaces")
					r.must(r.client.Create(t.Context(), managed("a", "yes")))
					found += len(r.list())
					asked += r.server.Count("LIST configmaps")
				}

				expect.Equal(t, "objects that both shards find together", found, 1)
				expect.Equal(t, "lists that both shards send together", asked, wantLists)
			})
		})
	}
}

func TestNamespaceThatGetsNoInformerIsReported(t *testing.T) {
	within(t, func(t *testing.T) {
		opts := cache.Options{NamespaceSelector: selector("managed")}
		opts.NewInformer = func(
			w toolscache.ListerWatcher, o runtime.Object, d time.Duration, i toolscache.Indexers,
		) toolscache.SharedIndexInformer {
			if apiutil.FormOf(o) == apiutil.Typed {
				return nil
			}
			return toolscache.NewSharedIndexInformer(w, o, d, i)
		}
		log, r, list := logged(), start(t, opts), &corev1.ConfigMapList{}
		r.informer(cm("", ""))
		r.server.Hold("namespaces")

		r.must(r.client.Create(t.Context(), managed("a", "yes")))
		r.wantErrors("NewInformer", r.client.List(t.Context(), list))

		r.server.Release("namespaces")
		synctest.Wait()
		r.wantErrors("NewInformer", r.client.List(t.Context(), list), r.cache.IndexField(t.Context(), &corev1.Pod{}, "node", node))
		expect.Equal(t, "reports in the log", strings.Count(log(), "A selected namespace cannot be cached"), 1)
	})
}

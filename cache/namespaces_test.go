// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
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
	"github.com/wherry-dev/wherry/manager/metrics"
)

func tenant(name, managed string) map[string]any {
	return object(corev1.SchemeGroupVersion.WithKind("Namespace"), "", name, labelled("managed", managed))
}

// forbid refuses all requests in a namespace until the result is set.
func forbid(server *servertest.Server, namespace string) (granted *atomic.Bool) {
	granted = new(atomic.Bool)
	server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if req.Namespace == namespace && !granted.Load() {
			return nil, servertest.Failure(http.StatusForbidden, "Forbidden", "no role binding in "+namespace)
		}
		return serve()
	})
	return granted
}

// series returns the label values of a metric of the cache.
func (r *rig) series(name string) (values []string) {
	families, err := metrics.Registry.Gather()
	r.must(err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				if family.GetName() == "wherry_cache_"+name {
					values = append(values, label.GetValue())
				}
			}
		}
	}
	return values
}

func isUnwatched(err error) bool {
	return errors.As(err, new(interface{ UnwatchedNamespace() string }))
}

func TestNamespacesComeAndGo(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{NamespaceSelector: selector("managed=yes"), DefaultNamespaces: map[string]cache.Config{"own": {}}},
			tenant("a", "yes"), tenant("b", "no"), configMap("a", "one"), configMap("b", "two"), configMap("own", "three"))
		var h eventLog
		registration, indexed := r.handle(r.informer(cm("", "")), h.handler()), client.MatchingFields{"all": "x"}
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "all", func(client.Object) []string { return []string{"x"} }))
		r.start()
		<-registration.HasSyncedChecker().Done()
		r.want(sorted(h.events), "[initial one initial three]")
		h.take()
		goroutines := runtime.NumGoroutine()
		for range 20 {
			r.server.Put(tenant("b", "yes"))
			r.want(h.take(), "[initial two]")
			r.want(r.list(indexed), "[a/one b/two own/three]")
			r.server.Put(tenant("b", "no"))
			r.want(h.take(), "[]")
			r.want(r.list(indexed), "[a/one own/three]")
			err := r.client.Get(t.Context(), key("b", "two"), cm("", ""))
			r.want(err, "unable to get: b/two because of unknown namespace for the cache")
			r.wantError("an unwatched namespace", isUnwatched, err)
		}
		wantBelow(r, "goroutines", runtime.NumGoroutine(), goroutines+10)
		r.want(r.gauge("relists_total"), 22)
	})
}

func TestNoNamespaceIsSelected(t *testing.T) {
	within(t, func(t *testing.T) {
		everywhere := map[client.Object]cache.ByObject{&corev1.Pod{}: {Namespaces: map[string]cache.Config{}}}
		r := start(t, cache.Options{NamespaceSelector: selector("managed=yes"), ByObject: everywhere}, tenant("a", "no"), configMap("a", "one"))
		r.want(r.list(), "[]")
		r.must(r.client.Get(t.Context(), key("", "a"), &corev1.Namespace{}))
		r.handle(r.informer(&corev1.Pod{}), new(eventLog).handler())
		if err := r.client.Get(t.Context(), key("a", "one"), cm("", "")); isUnwatched(err) { // a pod's key would not come back
			r.Fatalf("the error %q marks the namespace as unwatched, want no such mark", err)
		}
	})
}

func TestBadNamespaceSelector(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{NamespaceSelector: selector("a")})
		for _, opts := range []cache.Options{
			{NamespaceSelector: labels.Nothing()}, {NamespaceSelector: selector("a"), DefaultNamespaces: map[string]cache.Config{cache.AllNamespaces: {}}},
		} {
			_, err := cache.New(r.server.Config(), opts)
			r.wantErrors("NamespaceSelector", err)
		}
		r.server.Refuse("namespaces", servertest.Failure(http.StatusForbidden, "Forbidden", "no"))
		r.start()
		// The first read gets the reflector's error, or asks again if that came before it. The second always asks again.
		for range 2 {
			err := r.client.List(t.Context(), &corev1.ConfigMapList{})
			if !apierrors.IsForbidden(err) || !strings.HasPrefix(err.Error(), "list namespaces matching NamespaceSelector: ") {
				t.Errorf("got %v, want the refusal and what was refused", err)
			}
		}
	})
}

func TestForbiddenNamespace(t *testing.T) {
	for _, opts := range []cache.Options{{NamespaceSelector: selector("managed")}, {DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}}} {
		within(t, func(t *testing.T) {
			opts.SkipForbiddenNamespaces = true
			r := prepare(t, opts, tenant("a", "yes"), tenant("b", "yes"), configMap("a", "one"), configMap("b", "two"))
			log, granted, began := logged(), forbid(r.server, "a"), time.Now()
			var h eventLog
			registration := r.handle(r.informer(cm("", "")), h.handler())
			r.start()
			r.want(h.take(), "[initial two]")
			if !registration.HasSynced() {
				r.Fatalf("the handler has not synced; the cache has %+v", r.contents())
			}
			r.want(r.list(), "[b/two]")
			r.wantError("Forbidden", apierrors.IsForbidden, r.client.Get(t.Context(), key("a", "one"), cm("", "")))
			r.wantError("Forbidden", apierrors.IsForbidden, r.client.List(t.Context(), &corev1.ConfigMapList{}, client.InNamespace("a")))
			r.want(time.Since(began), "0s")
			r.wantInText(log(), "no role binding in a", true)
			r.want(r.series("forbidden_namespace"), "[ ConfigMap a]")

			granted.Store(true)
			time.Sleep(maxBackoff) // virtual time
			r.want(h.take(), "[initial one]")
			r.want(r.series("forbidden_namespace"), "[]")
		})
	}
}

func TestLargeCacheIsLoggedOnce(t *testing.T) {
	for watched, entries := range map[bool]int{false: 1, true: 0} {
		within(t, func(t *testing.T) {
			log, r := logged(), start(t, cache.Options{}, configMap("a", "small"))
			if r.get("a", "small"); watched {
				r.informer(cm("", ""))
			}
			synctest.Wait()
			r.want(log(), "")
			r.server.Put(configMap("b", "large", data("k", strings.Repeat("x", 10e6))))
			time.Sleep(time.Minute) // virtual time
			r.want(strings.Count(log(), `"objects"=2 "megabytes"=10 "advice"=`), entries)
		})
	}
}

func TestRevokedNamespaceDoesNotStopLists(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{NamespaceSelector: selector("managed"), SkipForbiddenNamespaces: true},
			tenant("a", "yes"), tenant("b", "yes"), configMap("a", "old"), configMap("b", "two"))
		r.list()
		r.server.Hold("configmaps")
		r.must(r.client.Create(t.Context(), cm("a", "one")))
		forbid(r.server, "a")
		r.want(r.list(), "[a/old b/two]") // the watch is still open
		r.server.Expire("configmaps")
		time.Sleep(maxBackoff) // virtual time
		began := time.Now()
		for range 50 {
			r.want(r.list(), "[a/old b/two]")
		}
		r.wantError("Forbidden", apierrors.IsForbidden, r.client.Get(t.Context(), key("a", "one"), cm("", "")))
		r.want(time.Since(began), "0s")
	})
}

// The reflector of a forbidden namespace tries again only after up to a minute.
func TestOwnWriteAfterALateRoleBinding(t *testing.T) {
	for _, listedBefore := range []bool{false, true} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{NamespaceSelector: selector("managed"), SkipForbiddenNamespaces: true},
				tenant("a", "yes"), tenant("b", "yes"), configMap("a", "old"), configMap("b", "two"))
			if listedBefore {
				r.list()
			}
			granted := forbid(r.server, "a")
			r.server.Expire("configmaps")
			r.list()
			time.Sleep(5 * time.Minute) // virtual time
			granted.Store(true)
			began := time.Now()
			r.must(r.client.Create(t.Context(), cm("a", "new")))
			r.want(r.list(), "[a/new a/old b/two]")
			r.want(r.list(client.InNamespace("a")), "[a/new a/old]")
			r.wantFound("a", "new")
			wantBelow(r, "the wait", time.Since(began), time.Second)
		})
	}
}

func TestLateRoleBindingLeavesOtherTenantsCached(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{NamespaceSelector: selector("managed"), SkipForbiddenNamespaces: true},
			tenant("a", "yes"), tenant("b", "yes"), configMap("b", "two"))
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "name", func(o client.Object) []string { return []string{o.GetName()} }))
		granted := forbid(r.server, "a")
		r.start()
		time.Sleep(5 * time.Minute) // virtual time
		synctest.Wait()             // a watch ends after a random number of seconds from 300 on, and is opened again
		granted.Store(true)
		r.must(r.client.Create(t.Context(), cm("a", "new")))
		r.server.Refuse("configmaps", servertest.Failure(http.StatusInternalServerError, "", "no"))
		r.server.Forget()
		for range 100 {
			r.want(r.list(client.MatchingFields{"name": "two"}), "[b/two]")
		}
		r.want(r.server.Count(""), 0)
		r.want(r.list(), "[b/two]") // although the server fails

		r.server.Refuse("configmaps", nil)
		r.server.Forget()
		for range 100 {
			r.want(r.list(), "[a/new b/two]")
		}
		wantBelow(r, "list requests", r.server.Count("LIST"), 3)
	})
}

func TestForbiddenNamespaceFailsListsByDefault(t *testing.T) {
	for _, listedBefore := range []bool{false, true} {
		t.Run(fmt.Sprintf("listed before=%t", listedBefore), func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, inAAndB)
				if listedBefore {
					r.list()
					r.server.Hold("configmaps")
				}
				r.must(r.client.Create(t.Context(), cm("b", "new")))

				forbid(r.server, "b")

				r.wantErrors("no role binding in b", r.client.List(t.Context(), &corev1.ConfigMapList{}))
			})
		})
	}
}

func TestRevokedNamespaceIsAskedAgainOnlyAfterAWrite(t *testing.T) {
	within(t, func(t *testing.T) {
		opts := cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}}, SkipForbiddenNamespaces: true}
		r, inA := startWithoutEvents(t, opts, configMap("a", "old")), client.InNamespace("a")
		_, shared := r.informer(cm("", "")).(toolscache.SharedIndexInformer)

		expect.Equal(t, "the informer is a SharedIndexInformer", shared, false) // client-go's would not sync without the namespace

		r.must(r.client.Create(t.Context(), cm("a", "one")))
		r.wantList("[a/old]", fromTheStore, inA, client.DisableReadYourWritesConsistency)

		granted := forbid(r.server, "a")
		r.wantErrors("no role binding", r.client.List(t.Context(), &corev1.ConfigMapList{}, inA))

		r.server.Expire("configmaps")
		time.Sleep(maxBackoff) // virtual time
		synctest.Wait()
		r.wantList("[a/old]", fromTheStore)

		granted.Store(true)
		r.must(r.client.Create(t.Context(), cm("a", "two")))
		r.wantListAtCost([]string{"a/old", "a/one", "a/two"}, cost{Wait: 0, Lists: []string{"namespace=a"}}, inA,
			client.DisableReadYourWritesConsistency)

		r.server.Release("configmaps")
		time.Sleep(maxBackoff)
		r.server.Hold("configmaps")
		r.must(r.client.Delete(t.Context(), cm("a", "two")))
		r.wantList("[a/old a/one a/two]", fromTheStore, inA, client.DisableReadYourWritesConsistency) // the watch works again
	})
}

func TestNamespaceLeavesWhileReadsWaitForIt(t *testing.T) {
	within(t, func(t *testing.T) {
		by := map[client.Object]cache.ByObject{&corev1.Pod{}: {Namespaces: map[string]cache.Config{"b": {}}}}
		r := start(t, cache.Options{NamespaceSelector: selector("managed=yes"), ByObject: by}, tenant("a", "yes"), configMap("a", "m"))
		_, shared := r.informer(cm("", "")).(toolscache.SharedIndexInformer)

		expect.Equal(t, "the informer is a SharedIndexInformer", shared, false) // more namespaces may come

		r.handle(r.sharedInformer(&corev1.Node{}), new(eventLog).handler())
		err := r.client.Get(t.Context(), key("a", "p"), &corev1.Pod{})
		r.wantErrors("unknown namespace", err)
		expect.Equal(t, "the error is an UnwatchedError", isUnwatched(err), false) // no label would bring it

		r.informer(&corev1.Pod{})

		r.failIn("configmaps", "b")
		r.server.Put(tenant("b", "yes"))
		synctest.Wait()
		r.must(r.client.Create(t.Context(), cm("a", "gone")), r.client.Delete(t.Context(), cm("a", "gone")))
		time.AfterFunc(time.Second, func() { r.server.Put(tenant("b", "no")) })
		got := make(chan error, 1)
		go func() { got <- r.client.Get(t.Context(), key("b", "m"), cm("", "")) }()
		r.want(r.list(), "[a/m]")

		err = <-got
		if unwatched, ok := errors.AsType[extension.UnwatchedError](err); !ok || unwatched.UnwatchedNamespace() != "b" {
			t.Errorf("the waiting Get returned %v, want an UnwatchedError for b", err)
		}

		r.server.Put(tenant("a", "no"))
		synctest.Wait()
		expect.Equal(t, "reads_total", r.gauge("reads_total"), 1) // only counters stay
		expect.Equal(t, "unconfirmed_writes", r.gauge("unconfirmed_writes"), 0)

		r.server.Refuse("namespaces", errOutOfOrder)
		r.server.Expire("namespaces")
		time.Sleep(10 * time.Second) // virtual time
		r.wantErrors("out of order", lastError(r.informer(cm("", ""))))
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// catchUp does what a manager does when it is elected, and returns how long that took.
func (r *rig) catchUp() time.Duration {
	began := time.Now()
	r.cache.(interface{ CatchUp(context.Context) }).CatchUp(r.Context())
	return time.Since(began)
}

// failLists answers the next lists with status 500.
func (r *rig) failLists(count int32) {
	var lists atomic.Int32
	r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Verb == servertest.List && lists.Add(1) <= count {
			resp := servertest.Reply(http.StatusInternalServerError, servertest.Failure(http.StatusInternalServerError, "", "no").Status())
			resp.Header.Set("Retry-After", "1")
			return resp, nil
		}
		return serve()
	})
}

// wantCachedReads checks that reads of a/quiet send no request.
func (r *rig) wantCachedReads() {
	r.Helper()
	r.server.Forget()
	for range 100 {
		r.wantFound("a", "quiet")
		r.want(r.list(client.MatchingLabels{"quiet": "yes"}), "[a/quiet]")
		time.Sleep(time.Second) // virtual time
	}
	r.want(r.server.Count(""), 0)
}

// standBy returns a filled cache. The server's version is ahead of it, as it is for every kind that seldom changes.
func standBy(t *testing.T) *rig {
	r := start(t, cache.Options{}, configMap("a", "quiet", labelled("quiet", "yes")), configMap("a", "changed"), configMap("a", "deleted"))
	r.list()
	r.server.Put(tenant("other", "no"))
	return r
}

func TestFailedCatchUpLeavesTheCacheOn(t *testing.T) {
	for failures, logs := range map[int32]bool{1: false, 1000: true} {
		within(t, func(t *testing.T) {
			log, r := logged(), standBy(t)
			r.failLists(failures)
			wantBelow(r, "the wait", r.catchUp(), time.Second)
			r.wantCachedReads()
			r.wantInText(log(), "previous leader's writes", logs)
		})
	}
}

func TestCatchUpWithALateWatch(t *testing.T) {
	within(t, func(t *testing.T) {
		r := standBy(t)
		r.server.Hold("configmaps")
		r.server.Put(configMap("a", "changed", data("k", "v")))
		r.server.Put(configMap("a", "created"))
		r.server.Remove("configmaps", "a", "deleted")
		r.server.Put(tenant("other", "yes"))
		r.failLists(1)
		r.want(r.catchUp(), "10s")
		r.wantCachedReads()
		r.want(r.get("a", "changed").Data, "map[k:v]")
		r.wantMissing("a", "deleted")
		r.want(r.list(), "[a/changed a/created a/quiet]")

		r.server.Release("configmaps")
		synctest.Wait()
		r.server.Forget()
		r.want(r.list(), "[a/changed a/created a/quiet]")
		r.want(r.server.Count(""), 0)
	})
}

func TestCatchUpEndsWithANewList(t *testing.T) {
	within(t, func(t *testing.T) {
		log, r := logged(), standBy(t)
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == servertest.List {
				<-req.HTTP.Context().Done()
			}
			return serve()
		})
		r.server.Expire("configmaps")
		wantBelow(r, "the wait", r.catchUp(), 5*time.Second)
		r.wantInText(log(), "previous leader's writes", false)
	})
}

// dataAsLabels is a transform after which the server cannot apply the label selectors of reads.
func dataAsLabels(in any) (any, error) {
	if m, ok := in.(*corev1.ConfigMap); ok {
		m.Labels = m.Data
	}
	return in, nil
}

func TestCatchUpCoversEveryKindAndNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultNamespaces: inAAndB.DefaultNamespaces, DefaultTransform: dataAsLabels})
		r.informer(&corev1.Namespace{})
		r.subscribe(r.feed(liveRead), new(eventLog), "a")
		r.server.Hold("namespaces")
		for _, obj := range []map[string]any{configMap("a", "m", data("k", "v")), configMap("b", "m", data("k", "v")), tenant("n", "no")} {
			r.server.Put(obj)
		}

		expect.Equal(t, "time that CatchUp takes", r.catchUp(), 10*time.Second)              // its limit, since no event comes
		expect.Equal(t, "lists, one for a, b and the Namespaces", r.server.Count("LIST"), 3) // none for the feed, which answers no read
		r.want(r.list(client.MatchingLabels{"k": "v"}), "[a/m b/m]")
		r.must(r.client.Get(t.Context(), key("", "n"), &corev1.Namespace{}))
	})
}

func TestCatchUpEndsWhenTheStoreHasPassedTheList(t *testing.T) {
	within(t, func(t *testing.T) {
		r := standBy(t)
		r.server.Hold("configmaps")
		r.server.Put(configMap("a", "missed"))
		time.AfterFunc(time.Second, func() {
			r.server.Put(configMap("a", "later"))
			r.server.Release("configmaps")
		})
		r.want(r.catchUp().Truncate(100*time.Millisecond), "1s")
	})
}

func TestRefusedOrCancelledCatchUpIsNotLogged(t *testing.T) {
	for name, c := range map[string]struct {
		code    int
		timeout time.Duration
	}{
		"refused":   {code: 403, timeout: time.Minute},
		"cancelled": {code: 500, timeout: time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				log, r := logged(), standBy(t)
				r.server.Refuse("configmaps", servertest.Failure(c.code, "", "no"))

				r.extended().CatchUp(r.timeout(c.timeout))

				expect.Equal(t, "log", log(), "")
			})
		})
	}
}

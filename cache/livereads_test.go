// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestLimitsOfASmallList(t *testing.T) {
	const small, large = 100 * time.Millisecond, 5 * time.Second // how long a List waits for the watch
	for name, c := range map[string]struct {
		cached   int
		limit    client.Limit
		wantWait time.Duration
	}{
		"the most objects":           {cached: 100, wantWait: small},
		"one object more":            {cached: 101, wantWait: large},
		"the most for a page of one": {cached: 11, limit: 1, wantWait: small},
		"one more than that":         {cached: 12, limit: 1, wantWait: large},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, _ := startCrowded(t, cache.Options{}, c.cached)
				r.server.Hold("configmaps")
				r.must(r.client.Create(t.Context(), cm("a", "new")))

				got := r.costOf(func() { r.want(r.list(c.limit)[0], "a/new") })

				expect.Equal(t, "cost", got, cost{Wait: c.wantWait, Lists: []string{"namespace=*"}})
			})
		})
	}
}

// Others may have created a deleted object again, so the store cannot tell. A List asks for each one, unless one request is cheaper.
func TestRequestsAfterDeletions(t *testing.T) {
	for name, c := range map[string]struct {
		deleted, requests int
		limit             client.Limit
	}{
		"eight are asked for singly":   {deleted: 8, requests: 8, limit: 0},
		"nine are cheaper in one list": {deleted: 9, requests: 1, limit: 0},
		"a page never lists all":       {deleted: 9, requests: 9, limit: 1},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{}, 12)
				for n := range c.deleted {
					r.must(r.client.Delete(t.Context(), cm("a", fmt.Sprint("unrelated", n))))
					r.server.Put(configMap("a", fmt.Sprint("unrelated", n)))
				}
				synctest.Wait()
				r.server.Refuse("configmaps", errOutOfOrder)

				r.wantErrors("out of order", r.client.List(t.Context(), &corev1.ConfigMapList{}, c.limit))
				expect.Equal(t, "lists until the first failure", r.server.Count("LIST"), 1)

				r.server.Refuse("configmaps", nil)
				tr.requests.Store(0)
				r.want(r.list(c.limit)[0], "a/unrelated0")
				expect.Equal(t, "requests", int(tr.requests.Load()), c.requests)

				r.server.Hold("configmaps")
				r.must(r.client.Create(t.Context(), cm("b", "new")))
				// the watch does not count as late
				r.wantListAtCost([]string{"b/new"}, cost{Wait: 100 * time.Millisecond, Lists: []string{"namespace=b"}}, client.InNamespace("b"))
			})
		})
	}
}

func TestLiveListsAreLimitedButGetsAreNot(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, configMap("a", "m"))
		writeAndRead := func(n int, read func()) time.Duration {
			began := time.Now()
			for range n {
				r.must(r.client.Patch(t.Context(), cm("a", "m"), merge(fmt.Sprintf(`{"data":{"n":"%d"}}`, r.server.Version()))))
				read()
			}
			return time.Since(began)
		}
		get, list := func() { r.get("a", "m") }, func() { r.list() }

		expect.Equal(t, "time for the first Gets", writeAndRead(10, get), 100*time.Millisecond) // only the first waits for the watch
		expect.Equal(t, "time for Lists within the budget", writeAndRead(166, list), 0)         // each costs 6 of 1,000 objects
		expect.Equal(t, "time for Gets beyond the budget", writeAndRead(10, get), 0)
		expect.Equal(t, "time for Lists beyond the budget", writeAndRead(2, list), 70*time.Millisecond) // it grows by an object in 10 ms
	})
}

func TestBookmarkSavesTheLiveRead(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("data.node", "n1")})
		r.list()
		r.must(r.client.Create(t.Context(), cm("a", "m"))) // the cache cannot tell whether the server selects it
		time.AfterFunc(time.Millisecond, func() { r.server.Bookmark("configmaps") })

		got := r.costOf(func() { expect.Equal(t, "a/m", r.get("a", "m"), nil) })

		expect.Equal(t, "cost of the Get", got, cost{Wait: 100 * time.Millisecond})
	})
}

func TestListAsksForSingleObjectsForFiveSecondsAtMost(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 8)
		r.server.Hold("configmaps")
		r.must(r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))

		r.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})

		r.want(r.list(), "[]")
		expect.Equal(t, "lists", r.server.Count("LIST"), 4) // three objects, then all
	})
}

func TestListsAskForTheVersionOnceASecondAtMost(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 12)

		r.loseNextAnswer(false)
		r.wantErrors("lost", r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))

		r.server.Refuse("configmaps", servertest.Failure(403, metav1.StatusReasonForbidden, "no"))
		for range 15 {
			r.wantErrors("write by this client", r.client.List(r.timeout(100*time.Millisecond), &corev1.ConfigMapList{}, client.Limit(1)))
		}
		expect.Equal(t, "lists in 1.5 s", r.server.Count("LIST"), 2)
	})
}

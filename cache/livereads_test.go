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
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A live read is a request that the cache sends because its watch has not confirmed a write of the
// client. These tests check the limits on live reads. The cost of a call is its wait on the fake
// clock and the lists that it sends. startWithUnrelatedObjects fills a cache with a/unrelated0,
// a/unrelated1 and so on, and server.Hold pauses its watch.

// A List asks the server after a short wait only if the response will be small: at most 100
// objects, and not many more than the caller wants.
func TestLimitsOfASmallList(t *testing.T) {
	type testCase struct {
		cached   int
		limit    client.Limit
		wantWait time.Duration
	}
	tests := map[string]testCase{
		"largest small list":                   {cached: 100, wantWait: eventWait},
		"one object too many":                  {cached: 101, wantWait: downloadWait},
		"largest small list for a page of one": {cached: 11, limit: 1, wantWait: eventWait},
		"one too many for a page of one":       {cached: 12, limit: 1, wantWait: downloadWait},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, tc.cached)
		r.server.Hold("configmaps")
		r.mustCreate(cm("a", "new"))

		var keys []string
		got := r.costOf(func() { keys = r.list(tc.limit) })

		expect.Equal(t, "first key", keys[0], "a/new")
		expect.Equal(t, "cost", got, cost{Wait: tc.wantWait, Lists: []string{"namespace=*"}})
	})
}

// If the cache holds an object that the client has deleted, it may be stale, or somebody may have
// created it again. A List asks for each such object, unless one request for all is cheaper.
func TestRequestsAfterDeletions(t *testing.T) {
	type testCase struct {
		recreated    int
		limit        client.Limit
		wantRequests int64
	}
	tests := map[string]testCase{
		"eight are asked for singly":   {recreated: 8, wantRequests: 8},
		"nine are cheaper in one list": {recreated: 9, wantRequests: 1},
		"a page never lists all":       {recreated: 9, limit: 1, wantRequests: 9},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 12)
		for i := range tc.recreated {
			name := fmt.Sprint("unrelated", i)
			r.mustDelete(cm("a", name))
			r.server.Put(configMap("a", name))
		}
		synctest.Wait()

		// The first failed request ends the List.
		r.server.Refuse("configmaps", errOutOfOrder)
		r.wantErrors("out of order", r.tryList(tc.limit))
		expect.Equal(t, "requests to a failing server", r.server.Count("LIST"), 1)

		r.server.Refuse("configmaps", nil)
		traffic.requests.Store(0)
		expect.Equal(t, "first key", r.list(tc.limit)[0], "a/unrelated0")
		expect.Equal(t, "requests to a healthy server", traffic.requests.Load(), tc.wantRequests)

		// Those requests have not marked the watch as late, so the next read still waits for it.
		r.server.Hold("configmaps")
		r.mustCreate(cm("b", "new"))
		wantCost := cost{Wait: eventWait, Lists: []string{"namespace=b"}}
		r.wantListAtCost([]string{"b/new"}, wantCost, client.InNamespace("b"))
	})
}

// Live Lists have a budget of 1,000 objects, which refills by one object every 10 ms.
func TestLiveListsAreLimitedButGetsAreNot(t *testing.T) {
	const listsWithinBudget = 1000 / 6 // each is charged its one object, and five for the request
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, configMap("a", "m"))
		writeAndRead := func(times int, read func()) (waited time.Duration) {
			began := time.Now()
			for range times {
				r.mustPatch(cm("a", "m"), fmt.Sprintf(`{"data":{"n":"%d"}}`, r.server.Version()))
				read()
			}
			return time.Since(began)
		}
		get := func() { r.get("a", "m") }
		list := func() { r.list() }

		// Only the very first read waits for the watch, which is then known to be late.
		expect.Equal(t, "wait of the first Gets", writeAndRead(10, get), eventWait)
		expect.Equal(t, "wait of Lists within the budget", writeAndRead(listsWithinBudget, list), 0)
		expect.Equal(t, "wait of Gets beyond the budget", writeAndRead(10, get), 0)
		// The budget has 4 left. The first List costs 6, and the second needs 5 before it can send
		// its request. Refilling the missing 7 takes 70 ms.
		expect.Equal(t, "wait of Lists beyond the budget", writeAndRead(2, list), 70*time.Millisecond)
	})
}

// A bookmark proves that the watch has passed a write for which no event will come.
func TestBookmarkSavesTheLiveRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("data.node", "n1")})
		r.fillCache()
		r.mustCreate(cm("a", "m")) // lacks the field, so the cache cannot tell whether it is selected
		time.AfterFunc(time.Millisecond, func() { r.server.Bookmark("configmaps") })

		got := r.costOf(func() { r.wantMissing("a", "m") })

		expect.Equal(t, "cost of the Get", got, cost{Wait: eventWait, Lists: nil})
	})
}

func TestListAsksForSingleObjectsForFiveSecondsAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, 8)
		r.server.Hold("configmaps")
		r.must(r.tryDeleteAllOf(client.InNamespace("a")))
		r.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})

		r.wantListed(nil)

		expect.Equal(t, "requests, three for single objects and one for all", r.server.Count("LIST"), 4)
	})
}

// After a write with an unknown outcome, a large List asks for the server's resourceVersion. If
// that fails, repeated Lists must not flood the server.
func TestListsAskForTheVersionOnceASecondAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, 12)
		const serverExecutesIt = false
		r.loseNextAnswer(serverExecutesIt)
		r.wantErrors("lost", r.tryDeleteAllOf(client.InNamespace("a")))
		r.server.Refuse("configmaps", forbidden("no rights"))

		for range 15 {
			err := r.client.List(r.timeout(100*time.Millisecond), &corev1.ConfigMapList{}, client.Limit(1))
			r.wantErrors("write by this client", err)
		}

		expect.Equal(t, "requests in 1.5 s", r.server.Count("LIST"), 2)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"strings"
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

// A newly elected manager calls CatchUp, because its cache may lack the previous leader's last
// writes. CatchUp lists each kind, and waits for the watch to deliver the differences. The tests
// use a fake clock, and pause and resume watch events with server.Hold and server.Release.

const (
	catchUpLimit   = 10 * time.Second           // the longest wait for missing events
	catchUpWarning = "previous leader's writes" // logged if the lists fail
)

// catchUp calls CatchUp, and returns how long that took.
func (r *rig) catchUp() time.Duration {
	began := time.Now()
	r.extended().CatchUp(r.Context())
	return time.Since(began)
}

// startStandby returns the filled cache of a replica that is not the leader yet. The server's
// resourceVersion is ahead of it, as it is for every kind that seldom changes.
func startStandby(t *testing.T) *rig {
	r := start(t, cache.Options{},
		configMap("a", "quiet", labelled("quiet", "yes")),
		configMap("a", "changed"),
		configMap("a", "deleted"))
	r.fillCache()
	r.advanceServerVersion()
	return r
}

// failNextLists answers the next count lists with status 500, and asks for a retry in a second.
func (r *rig) failNextLists(count int32) {
	var lists atomic.Int32
	r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Verb == servertest.List && lists.Add(1) <= count {
			failure := servertest.Failure(http.StatusInternalServerError, "", "list failed")
			resp := servertest.Reply(http.StatusInternalServerError, failure.Status())
			resp.Header.Set("Retry-After", "1")
			return resp, nil
		}
		return serve()
	})
}

// wantQuietObjectCached checks for 100 seconds that reads of the unchanged a/quiet send no request.
func (r *rig) wantQuietObjectCached() {
	r.Helper()
	r.wantNoRequestsDuring(func() {
		for range 100 {
			r.wantFound("a", "quiet")
			r.wantListed([]string{"a/quiet"}, client.MatchingLabels{"quiet": "yes"})
			time.Sleep(time.Second)
		}
	})
}

// A failing server must neither delay the new leader nor receive all of its reads afterwards.
func TestFailedCatchUpLeavesTheCacheOn(t *testing.T) {
	type testCase struct {
		failures    int32
		wantWarning bool
	}
	tests := map[string]testCase{
		"the retry succeeds": {failures: 1, wantWarning: false},
		"every list fails":   {failures: 1000, wantWarning: true},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		readLog := logged()
		r := startStandby(t)
		r.failNextLists(tc.failures)

		took := r.catchUp()

		wantBelow(t, "duration of CatchUp", took, time.Second)
		r.wantQuietObjectCached()
		expect.Equal(t, "warning is logged", strings.Contains(readLog(), catchUpWarning), tc.wantWarning)
	})
}

// If the events do not arrive in time, only the objects that differ are read from the server.
func TestCatchUpWithALateWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startStandby(t)
		r.server.Hold("configmaps")
		r.server.Put(configMap("a", "changed", data("k", "v")))
		r.server.Put(configMap("a", "created"))
		r.server.Remove("configmaps", "a", "deleted")
		r.advanceServerVersion()
		r.failNextLists(1)
		current := []string{"a/changed", "a/created", "a/quiet"}

		took := r.catchUp()

		expect.Equal(t, "duration of CatchUp", took, catchUpLimit)
		r.wantQuietObjectCached()
		expect.Equal(t, "changed data", r.get("a", "changed").Data, map[string]string{"k": "v"})
		r.wantMissing("a", "deleted")
		r.wantListed(current)

		// Once the events have arrived, the cache answers all reads again.
		r.server.Release("configmaps")
		synctest.Wait()
		r.wantNoRequestsDuring(func() { r.wantListed(current) })
	})
}

// CatchUp relies on an informer that has reloaded all objects, even if its own request still hangs.
func TestCatchUpEndsWithANewList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readLog := logged()
		r := startStandby(t)
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == servertest.List {
				<-req.HTTP.Context().Done()
			}
			return serve()
		})
		r.server.Expire("configmaps") // the informer reloads through a watch, which does not hang

		took := r.catchUp()

		wantBelow(t, "duration of CatchUp", took, catchUpLimit/2)
		wantNotContains(t, "log", readLog(), catchUpWarning)
	})
}

// With EnableWarmup, an election often falls into the informer's first list. Once that list has
// ended, a list of metadata that hangs or fails must neither delay the new leader nor be logged.
func TestCatchUpEndsWithTheFirstList(t *testing.T) {
	const firstListTakes = 200 * time.Millisecond
	listsOfMetadata := map[string]func(*servertest.Request) error{
		"hangs": func(req *servertest.Request) error {
			<-req.HTTP.Context().Done()
			return req.HTTP.Context().Err()
		},
		"fails": func(*servertest.Request) error { return errOutOfOrder },
	}
	runCases(t, listsOfMetadata, func(t *testing.T, listMetadata func(*servertest.Request) error) {
		readLog := logged()
		r := start(t, cache.Options{}, configMap("a", "m"))
		var metadataWasRequested atomic.Bool
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if strings.Contains(req.Header.Get("Accept"), "PartialObjectMetadataList") {
				metadataWasRequested.Store(true)
				return nil, listMetadata(req)
			}
			time.Sleep(firstListTakes)
			return serve()
		})
		r.informer(&corev1.ConfigMap{}, cache.BlockUntilSynced(false))

		took := r.catchUp()

		expect.Equal(t, "metadata was requested", metadataWasRequested.Load(), true)
		expect.Equal(t, "duration of CatchUp", took, firstListTakes)
		expect.Equal(t, "log", readLog(), "")
		r.wantFound("a", "m")
	})
}

// After CatchUp, reads show the missed objects of every informer. That includes a List by a label
// that the server does not know, because the transform adds it.
func TestCatchUpCoversEveryKindAndNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{
			DefaultNamespaces: namespaceSet("a", "b"),
			DefaultTransform:  replaceLabelsWithData,
		})
		r.informer(&corev1.Namespace{})
		r.subscribe(r.feed(liveRead), new(eventLog), "a") // this watch answers no read, so needs no list
		r.server.Hold("namespaces")
		r.server.Put(configMap("a", "m", data("k", "v")))
		r.server.Put(configMap("b", "m", data("k", "v")))
		r.server.Put(labelledNamespace("new", "managed=no"))

		took := r.catchUp()

		expect.Equal(t, "duration of CatchUp", took, catchUpLimit)
		expect.Equal(t, "lists, one each for a, b and the Namespaces", r.server.Count("LIST"), 3)
		r.wantListed([]string{"a/m", "b/m"}, client.MatchingLabels{"k": "v"})
		r.must(r.client.Get(t.Context(), key("", "new"), &corev1.Namespace{}))
	})
}

// A cache that has become newer than the list differs from it too, but has nothing to wait for.
func TestCatchUpEndsWhenTheStoreHasPassedTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pollInterval = 100 * time.Millisecond
		r := startStandby(t)
		r.server.Hold("configmaps")
		r.server.Put(configMap("a", "missed"))
		time.AfterFunc(time.Second, func() {
			r.server.Put(configMap("a", "later"))
			r.server.Release("configmaps")
		})

		took := r.catchUp()

		expect.Equal(t, "duration of CatchUp", took.Truncate(pollInterval), time.Second)
	})
}

func TestRefusedOrCancelledCatchUpIsNotLogged(t *testing.T) {
	type testCase struct {
		status  int
		timeout time.Duration
	}
	tests := map[string]testCase{
		"refused":   {status: http.StatusForbidden, timeout: time.Minute},
		"cancelled": {status: http.StatusInternalServerError, timeout: time.Millisecond},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		readLog := logged()
		r := startStandby(t)
		r.server.Refuse("configmaps", servertest.Failure(tc.status, "", "list failed"))

		r.extended().CatchUp(r.timeout(tc.timeout))

		expect.Equal(t, "log", readLog(), "")
	})
}

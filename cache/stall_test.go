// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Stalled is a health check. It returns an error if the server answers, but a watch has not worked
// for longer than a limit. The cache starts to measure at the first call. The clock is fake.

func (r *rig) wantStalled(limit time.Duration, want bool) {
	r.Helper()
	err := r.extended().Stalled(limit)
	if got := err != nil; got != want {
		r.Fatalf("Stalled(%v) = %v, want an error: %t", limit, err, want)
	}
}

// A problem counts as a stall only if restarting the program might solve it.
func TestStalled(t *testing.T) {
	failWatches := func(status int) func(*rig) {
		return func(r *rig) {
			r.failRequests(servertest.Watch, servertest.Failure(status, "", "watch failed"))
			r.server.Cut("configmaps") // ends the open watch
		}
	}
	failEverything := func(r *rig) {
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			return nil, servertest.Failure(http.StatusServiceUnavailable, "", "server is down")
		})
		r.server.Cut("configmaps")
	}
	withholdEvent := func(r *rig) {
		r.server.Hold("configmaps")
		r.mustCreate(cm("a", "one"))
		r.get("a", "one") // makes the cache notice that the event is missing
	}
	type testCase struct {
		disturb     func(*rig)
		wantStalled bool
	}
	tests := map[string]testCase{
		"no object changes":     {disturb: func(*rig) {}, wantStalled: false},
		"the server is down":    {disturb: failEverything, wantStalled: false},
		"watches are forbidden": {disturb: failWatches(http.StatusForbidden), wantStalled: false},
		"watches fail":          {disturb: failWatches(http.StatusBadGateway), wantStalled: true},
		"the watch is silent":   {disturb: withholdEvent, wantStalled: true},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := start(t, cache.Options{})
		r.fillCache()
		r.wantStalled(time.Minute, false)

		tc.disturb(r)
		time.Sleep(2 * time.Minute)

		r.wantStalled(time.Minute, tc.wantStalled)
		r.wantStalled(3*time.Minute, false)
	})
}

// The check includes the watch of Namespaces that the cache opens for NamespaceSelector.
func TestStalledWatchOfSelectedNamespaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, cache.Options{NamespaceSelector: selector("managed")})
		r.failRequests(servertest.Watch, servertest.Failure(http.StatusBadGateway, "", "watch failed"))
		r.start()
		r.wantStalled(time.Minute, false)

		time.Sleep(2 * time.Minute)

		r.wantStalled(time.Minute, true)
	})
}

// A stall lasts from the first call of Stalled until the missing event arrives. An informer from
// Options.NewInformer may drop events on purpose, so a missing event is no stall there.
func TestStallCountsFromTheFirstQuestionUntilRecovery(t *testing.T) {
	withNewInformer := withHooks(storeHooks{beforeGet: func() {}, afterList: func() {}})
	type testCase struct {
		opts        cache.Options
		wantStalled bool
	}
	tests := map[string]testCase{
		"the cache's informers": {opts: inAAndB, wantStalled: true},
		"a user's informer":     {opts: withNewInformer, wantStalled: false},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := startWithoutEvents(t, tc.opts)
		r.informer(&corev1.Pod{}) // a healthy kind must not hide the stalled one
		r.mustCreate(cm("b", "one"))
		r.get("b", "one")

		// Before the first call, the cache neither probes the server nor counts the time.
		got := r.costOf(func() { time.Sleep(time.Minute) })
		expect.Equal(t, "cost of the first minute", got, cost{Wait: time.Minute, Lists: nil})
		r.wantStalled(0, false)

		time.Sleep(time.Minute)
		r.wantStalled(time.Minute, false)
		for range 50 { // the cache visits its kinds in a random order
			r.wantStalled(59*time.Second, tc.wantStalled)
		}

		r.server.Release("configmaps") // delivers the event
		time.Sleep(10 * time.Second)
		r.wantStalled(0, false)
	})
}

func TestSlowFirstListIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.measure().delayEvents(time.Hour) // the first list arrives as watch events
		r.informer(&corev1.ConfigMap{}, cache.BlockUntilSynced(false))
		r.wantStalled(0, false)

		time.Sleep(15 * time.Second)

		r.wantStalled(0, false)
	})
}

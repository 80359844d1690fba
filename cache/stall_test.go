// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestStalled(t *testing.T) {
	fail := func(code int, onlyWatches bool) func(*rig) {
		return func(r *rig) {
			r.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
				if req.Verb == servertest.Watch || !onlyWatches {
					return nil, servertest.Failure(code, "", "no")
				}
				return serve()
			})
			r.server.Cut("configmaps")
		}
	}
	for name, c := range map[string]struct {
		cause   func(*rig)
		stalled bool
	}{
		"a quiet kind":          {func(*rig) {}, false},
		"the server is down":    {fail(http.StatusServiceUnavailable, false), false},
		"watches are forbidden": {fail(http.StatusForbidden, true), false},
		"watches fail":          {fail(http.StatusBadGateway, true), true},
		"the watch is silent": {func(r *rig) {
			r.server.Hold("configmaps")
			r.must(r.client.Create(r.Context(), cm("a", "one")))
			r.get("a", "one")
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, cache.Options{})
				r.list()
				stalled := r.cache.(interface{ Stalled(time.Duration) error }).Stalled
				r.must(stalled(time.Minute))
				c.cause(r)
				time.Sleep(2 * time.Minute) // virtual time
				if err := stalled(time.Minute); (err != nil) != c.stalled {
					r.Fatalf("Stalled returns %v; want an error: %t", err, c.stalled)
				}
				r.must(stalled(3 * time.Minute))
			})
		})
	}
}

func TestStalledWatchOfSelectedNamespaces(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{NamespaceSelector: selector("managed")})
		r.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if req.Verb == servertest.Watch {
				return nil, servertest.Failure(http.StatusBadGateway, "", "no")
			}
			return serve()
		})
		r.start()
		stalled := r.cache.(interface{ Stalled(time.Duration) error }).Stalled
		r.must(stalled(time.Minute))
		time.Sleep(2 * time.Minute) // virtual time
		r.wantFailure(stalled(time.Minute))
	})
}

func TestStallCountsFromTheFirstQuestionUntilRecovery(t *testing.T) {
	for name, c := range map[string]struct {
		opts      cache.Options
		wantStall bool
	}{
		"own informers":     {opts: inAAndB, wantStall: true},
		"a user's informer": {opts: withHooks(storeHooks{func() {}, func() {}}), wantStall: false},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := startWithoutEvents(t, c.opts)
				r.informer(&corev1.Pod{})
				r.must(r.client.Create(t.Context(), cm("b", "one")))

				r.get("b", "one")
				// virtual time
				expect.Equal(t, "cost of a minute without a question", r.costOf(func() { time.Sleep(time.Minute) }), cost{Wait: time.Minute})

				r.must(r.extended().Stalled(0))
				time.Sleep(time.Minute)
				r.must(r.extended().Stalled(time.Minute))
				for range 50 { // the order of the kinds is random
					expect.Equal(t, "stalled for over 59 s", r.extended().Stalled(59*time.Second) != nil, c.wantStall)
				}
				r.server.Release("configmaps")
				time.Sleep(10 * time.Second)
				r.must(r.extended().Stalled(0))
			})
		})
	}
}

func TestSlowFirstListIsNoStall(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.measure().delayEvents(time.Hour)
		r.informer(cm("", ""), cache.BlockUntilSynced(false))
		r.must(r.extended().Stalled(0))
		time.Sleep(15 * time.Second) // virtual time
		r.must(r.extended().Stalled(0))
	})
}

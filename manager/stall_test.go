// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// stalledCache is a runnable that has made no progress since a given time, by default for ever.
type stalledCache struct {
	cache.Cache
	name  string // the text of its error
	since time.Time
}

func (c stalledCache) Stalled(limit time.Duration) error {
	if time.Since(c.since) > limit {
		return errors.New(c.name)
	}
	return nil
}

// StallCheck finds each stalled runnable once, also in clusters, wrappers and nested managers.
func TestStallCheckAsksAllRunnables(t *testing.T) {
	type runnableWrapper struct{ Runnable }
	type managerWrapper struct{ Manager }
	synctest.Test(t, func(t *testing.T) {
		server := newTestServer(0)
		logger, logOutput := logTo()
		options := server.options()
		options.Logger = logger
		mgr := server.newManager(t, options,
			stalledCache{name: "cache"},
			fakeCluster{cache: stalledCache{name: "cluster"}},
			runnableWrapper{stalledCache{name: "wrapped"}},
		)
		must(t, mgr.Add(managerWrapper{mgr})) // must not cause an endless recursion
		must(t, mgr.Add(server.newManager(t, options, stalledCache{name: "nested"})))
		check := StallCheck(managerWrapper{mgr}, time.Minute)

		err := check(&http.Request{})

		names := slices.Sorted(strings.FieldsSeq(fmt.Sprint(err)))
		expect.Equal(t, "runnables in the error", names, []string{"cache", "cluster", "nested", "wrapped"})
		expect.Contains(t, "log", logOutput(), "nested")
	})
}

// opaqueManager is a Manager, such as a mock, that does not wrap one from New.
type opaqueManager struct{ Manager }

func (opaqueManager) GetLogger() logr.Logger { return logr.Discard() }

func TestStallCheckRejectsOtherManagers(t *testing.T) {
	check := StallCheck(opaqueManager{}, time.Minute)

	err := check(&http.Request{})

	expect.Contains(t, "error", fmt.Sprint(err), "does not support manager.opaqueManager")
}

// A restart does not help while the API server is down. So after half of its limit, the check asks
// for the server's /readyz. If the server is down, the limit starts over.
func TestStallIsExcusedWhileTheServerIsDown(t *testing.T) {
	const (
		limit       = time.Minute
		probePeriod = time.Second
		pastHalf    = limit/2 + probePeriod
		pastLimit   = limit + probePeriod
	)
	tests := map[string]struct {
		firstStatus   int
		wantFailureAt time.Duration
	}{
		"up":                    {firstStatus: http.StatusOK, wantFailureAt: pastLimit},
		"up, but denies access": {firstStatus: http.StatusForbidden, wantFailureAt: pastLimit},
		"overloaded":            {firstStatus: http.StatusTooManyRequests, wantFailureAt: pastHalf + pastLimit},
		"not ready":             {firstStatus: http.StatusInternalServerError, wantFailureAt: pastHalf + pastLimit},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			server := newTestServer(0)
			server.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
				server.Intercept(nil) // later requests are served normally
				return servertest.Reply(tc.firstStatus, nil), nil
			})
			began := time.Now()
			mgr := server.newManager(t, server.options(), stalledCache{since: began})
			check := StallCheck(mgr, limit)

			for time.Since(began) < time.Hour && check(&http.Request{}) == nil {
				time.Sleep(probePeriod)
			}

			expect.Equal(t, "time of the first failure", time.Since(began), tc.wantFailureAt)
			expect.Equal(t, "time of the first request", server.Requests()[0].At.Sub(began), pastHalf)
		})
	}
}

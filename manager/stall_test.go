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
)

// stalled is a controller or a cache that has hung since a time.
type stalled struct {
	cache.Cache
	name  string
	since time.Time
}

func (s stalled) Stalled(limit time.Duration) error {
	if time.Since(s.since) > limit {
		return errors.New(s.name)
	}
	return nil
}

func TestStallCheckAsksAllRunnables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestServer(0)
		o := w.options()
		logger, logged := logTo()
		o.Logger = logger
		m := w.newManager(t, o, stalled{name: "cache"}, clusterOf{stalled{name: "cluster"}}, struct{ Runnable }{stalled{name: "wrapped"}})
		must(t, m.Add(struct{ Manager }{m}), m.Add(w.newManager(t, o, stalled{name: "nested"})))
		got := strings.Fields(text(StallCheck(struct{ Manager }{m}, time.Minute)(&http.Request{})))
		slices.Sort(got)
		if want := []string{"cache", "cluster", "nested", "wrapped"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		contains(t, logged(), "nested")
		contains(t, text(StallCheck(opaqueManager{}, time.Minute)(&http.Request{})), "does not support manager.opaqueManager")
	})
}

type opaqueManager struct{ Manager }

func (opaqueManager) GetLogger() logr.Logger { return logr.Discard() }

func TestStallIsExcusedWhileTheServerIsDown(t *testing.T) {
	// The check first asks the server after half of its limit. An outage then restarts the minute.
	const unexcused, excused = 61 * time.Second, (31 + 61) * time.Second
	for code, want := range map[int]time.Duration{200: unexcused, 403: unexcused, 429: excused, 500: excused} {
		t.Run(fmt.Sprintf("status %d", code), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, began := newTestServer(0), time.Now()
				w.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
					w.Intercept(nil)
					return servertest.Reply(code, nil), nil
				})
				check := StallCheck(w.newManager(t, w.options(), stalled{since: began}), time.Minute)
				for time.Since(began) < time.Hour && check(&http.Request{}) == nil {
					time.Sleep(time.Second)
				}

				within(t, fmt.Sprint("failed with one ", code), time.Since(began), want, want)

				within(t, "first asked the server", w.Requests()[0].At.Sub(began), 31*time.Second, 31*time.Second)
			})
		})
	}
}

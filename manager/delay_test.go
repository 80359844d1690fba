// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/httpserver"
)

const testDelay = 5 * time.Second

func delayedManager(t *testing.T, r RunnableFunc) Manager {
	t.Helper()
	server := newTestServer(0)
	options := server.options()
	options.ShutdownDelay = testDelay
	m, err := New(server.Config(), options)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Add(r); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestShutdownDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		contexts := make(chan context.Context, 1)
		m := delayedManager(t, func(ctx context.Context) error {
			contexts <- ctx
			return nil
		})
		signal, send := context.WithCancel(t.Context())
		defer send()
		ended := make(chan error)
		go func() { ended <- m.Start(signal) }()
		ctx := <-contexts
		closes := func() bool {
			response := httptest.NewRecorder()
			httpserver.Draining(ctx, http.NotFoundHandler()).ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
			return response.Header().Get("Connection") == "close"
		}

		time.Sleep(2 * testDelay)
		if ctx.Err() != nil || closes() {
			t.Error("the manager stops without a signal")
		}
		send()
		begun := time.Now()
		time.Sleep(testDelay - time.Millisecond)
		if ctx.Err() != nil || !closes() {
			t.Errorf("during the delay, the runnable's context has the error %v, and connections are closed: %t", ctx.Err(), closes())
		}
		err := <-ended
		if err != nil || time.Since(begun) != testDelay {
			t.Errorf("Start returned %v after %s, want nil after %s", err, time.Since(begun), testDelay)
		}
	})
}

func TestShutdownDelayIsCutShort(t *testing.T) {
	failure := errors.New("broken")
	for name, c := range map[string]struct {
		signalAt, wantAt time.Duration
		want             error
	}{
		"a failure":                  {time.Hour, 2 * time.Second, failure},
		"a failure during the delay": {time.Second, 2 * time.Second, failure},
		"a signal before the start":  {0, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := delayedManager(t, func(context.Context) error {
					time.Sleep(2 * time.Second)
					return failure
				})
				signal, cancel := context.WithTimeout(t.Context(), c.signalAt)
				defer cancel()
				begun := time.Now()
				err := m.Start(signal)
				if !errors.Is(err, c.want) || time.Since(begun) != c.wantAt {
					t.Errorf("Start returned %v after %s, want %v after %s", err, time.Since(begun), c.want, c.wantAt)
				}
			})
		})
	}
}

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

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/httpserver"
)

const testDelay = 5 * time.Second

// After the stop signal, runnables go on for the ShutdownDelay. Meanwhile, HTTP servers ask their
// clients to reconnect, so that traffic moves to other replicas.
func TestShutdownDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		contexts := make(chan context.Context, 1)
		mgr := newManagerWithDelay(t, func(ctx context.Context) error {
			contexts <- ctx
			return nil
		})
		signalCtx, sendSignal := context.WithCancel(t.Context())
		defer sendSignal()
		startResult := make(chan error)
		go func() { startResult <- mgr.Start(signalCtx) }()
		runnableCtx := <-contexts

		time.Sleep(2 * testDelay)
		expect.ErrorIs(t, "runnable's context before the signal", runnableCtx.Err(), nil)
		expect.Equal(t, "Connection header before the signal", connectionHeader(runnableCtx), "")

		sendSignal()
		signalledAt := time.Now()
		time.Sleep(testDelay - time.Millisecond)
		expect.ErrorIs(t, "runnable's context during the delay", runnableCtx.Err(), nil)
		expect.Equal(t, "Connection header during the delay", connectionHeader(runnableCtx), "close")

		expect.ErrorIs(t, "Start", <-startResult, nil)
		expect.Equal(t, "time from the signal to the stop", time.Since(signalledAt), testDelay)
	})
}

// The manager does not wait if a runnable has failed, or if the signal came before the start.
func TestShutdownDelayIsCutShort(t *testing.T) {
	const failureAt = 2 * time.Second
	runnableErr := errors.New("broken")
	tests := map[string]struct {
		signalAt, wantStopAt time.Duration
		wantErr              error
	}{
		"failure before the signal": {signalAt: time.Hour, wantStopAt: failureAt, wantErr: runnableErr},
		"failure during the delay":  {signalAt: time.Second, wantStopAt: failureAt, wantErr: runnableErr},
		"signal before the start":   {signalAt: 0, wantStopAt: 0, wantErr: nil},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			mgr := newManagerWithDelay(t, func(context.Context) error {
				time.Sleep(failureAt)
				return runnableErr
			})
			signalCtx, cancel := context.WithTimeout(t.Context(), tc.signalAt)
			defer cancel()
			began := time.Now()

			err := mgr.Start(signalCtx)

			expect.ErrorIs(t, "Start", err, tc.wantErr)
			expect.Equal(t, "time until Start returned", time.Since(began), tc.wantStopAt)
		})
	}
}

func newManagerWithDelay(t *testing.T, runnable RunnableFunc) Manager {
	t.Helper()
	server := newTestServer(0)
	options := server.options()
	options.ShutdownDelay = testDelay
	return server.newManager(t, options, runnable)
}

// connectionHeader returns the Connection header that a server started with ctx would send now.
func connectionHeader(ctx context.Context) string {
	request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	response := httptest.NewRecorder()
	httpserver.Draining(ctx, http.NotFoundHandler()).ServeHTTP(response, request)
	return response.Header().Get("Connection")
}

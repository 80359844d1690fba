// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/pprof"
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/healthz"
)

// listen, as Options.listen, makes the manager serve on l, in memory, whatever its bind address is.
func (l *memListener) listen(string) (net.Listener, error) { return l, nil }

// A check replaces an earlier one of the same name. Probes on the same path share their checks.
func TestProbesHaveTheLastCheckOfEachName(t *testing.T) {
	tests := map[string]struct {
		readinessEndpoint string
		wantChecksByPath  map[string]string
	}{
		"separate paths": {
			readinessEndpoint: "ready", // the leading slash is optional
			wantChecksByPath:  map[string]string{"/healthz": "[+]a ok\n[+]b ok\n", "/ready": "[+]c ok\n"},
		},
		"the same path": {
			readinessEndpoint: "/healthz",
			wantChecksByPath:  map[string]string{"/healthz": "[+]a ok\n[+]b ok\n[+]c ok\n"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server, listener := newTestServer(0), newMemListener()
			options := server.options()
			options.HealthProbeBindAddress = ":1"
			options.listen = listener.listen
			options.ReadinessEndpointName = tc.readinessEndpoint
			mgr := server.newManager(t, options)
			must(t, mgr.AddHealthzCheck("a", nil)) // would fail, if it were not replaced
			must(t, mgr.AddHealthzCheck("a", healthz.Ping))
			must(t, mgr.AddHealthzCheck("b", healthz.Ping))
			must(t, mgr.AddReadyzCheck("c", healthz.Ping))
			stop := start(t, mgr)

			for path, wantChecks := range tc.wantChecksByPath {
				code, body := listener.get(t, path+"?verbose")

				expect.Equal(t, "status of "+path, code, http.StatusOK)
				expect.Equal(t, "body of "+path, body, wantChecks+"healthz check passed\n")
			}
			must(t, stop())
		})
	}
}

// /healthz must not redirect to /healthz/, because a prober may count the redirect as a success.
func TestProbeDoesNotRedirect(t *testing.T) {
	handler := probeHandler(map[string]*probe{"/healthz": {}})
	response := httptest.NewRecorder()

	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/healthz", nil))

	expect.Equal(t, "status", response.Code, http.StatusOK)
}

func TestHangingProbeDoesNotDelayTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, listener := newTestServer(0), newMemListener()
		logger, logOutput := logTo()
		options := server.options()
		options.HealthProbeBindAddress = ":1"
		options.listen = listener.listen
		options.Logger = logger
		mgr := server.newManager(t, options)
		must(t, mgr.AddHealthzCheck("hangs", func(req *http.Request) error {
			<-req.Context().Done()
			return nil
		}))
		stop := start(t, mgr)
		go listener.get(t, "/healthz")
		synctest.Wait()

		must(t, stop()) // would fail if the request outlasted the grace period

		synctest.Wait()
		contains(t, logOutput(), `"starting server" "name"="health probe" "addr"="memory"`)
		contains(t, logOutput(), `"Shutting down server" "name"="health probe"`)
	})
}

// New opens the ports for probes and pprof. Start closes them, even if it never gets to serve.
func TestNewOpensPortsAndStartClosesThem(t *testing.T) {
	tests := map[string]struct {
		address       string
		wantListeners int
		wantDebugPage bool
	}{
		"unset":    {address: ""},
		"disabled": {address: "0"},
		"enabled":  {address: "127.0.0.1:0", wantListeners: 2, wantDebugPage: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := newTestServer(0)
			options := server.options()
			options.HealthProbeBindAddress = tc.address
			options.PprofBindAddress = tc.address

			mgr := server.newManager(t, options).(*controllerManager)

			expect.Equal(t, "listeners", len(mgr.listeners), tc.wantListeners)
			expect.Equal(t, "has a debug page", mgr.GetControllerOptions().DebugPage != nil, tc.wantDebugPage)

			cancelled, cancel := context.WithCancel(t.Context())
			cancel()
			must(t, mgr.Start(cancelled))

			for _, listener := range mgr.listeners {
				expect.ErrorIs(t, "closing a listener after Start", listener.Close(), net.ErrClosed)
			}
		})
	}
}

// These profiles take seconds to record, so the test compares the handlers instead of calling them.
func TestTimedProfilesAreServed(t *testing.T) {
	mux := pprofHandler(http.NotFoundHandler()).(*http.ServeMux)
	wantHandlers := map[string]http.HandlerFunc{
		"/debug/pprof/profile": pprof.Profile,
		"/debug/pprof/trace":   pprof.Trace,
	}
	for path, want := range wantHandlers {
		got, pattern := mux.Handler(httptest.NewRequest(http.MethodGet, path, nil))

		if reflect.ValueOf(got).Pointer() != reflect.ValueOf(want).Pointer() {
			t.Errorf("%s matches the pattern %q, which has the wrong handler", path, pattern)
		}
	}
}

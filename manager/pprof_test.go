// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// An operator that opens its pprof port to a profiler must not publish its objects' names and
// errors there. kubectl port-forward still reaches the page, and everybody reaches the profiles.
func TestDebugPageAnswersOnlyLoopbackClients(t *testing.T) {
	handler := pprofHandler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	statusFor := func(client, path string) int {
		request, response := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		request.RemoteAddr = client
		request.Header.Set("X-Forwarded-For", "127.0.0.1") // must not count
		handler.ServeHTTP(response, request)
		return response.Code
	}

	for client, want := range map[string]int{
		"127.0.0.1:5000":          http.StatusOK,
		"[::1]:5000":              http.StatusOK,
		"[::ffff:127.0.0.1]:5000": http.StatusOK,
		"192.0.2.7:5000":          http.StatusForbidden,
		"[2001:db8::7]:5000":      http.StatusForbidden,
		"[fe80::7%eth0]:5000":     http.StatusForbidden,
	} {
		expect.Equal(t, "the page for "+client, statusFor(client, debugpage.Path), want)
		expect.Equal(t, "a controller's page for "+client, statusFor(client, debugpage.Path+"web"), want)
		expect.Equal(t, "the profiles for "+client, statusFor(client, "/debug/pprof/"), http.StatusOK)
	}
}

// The bare address leads to the page, but only on the pprof server, which serves nothing else there.
func TestRootLeadsToTheDebugPage(t *testing.T) {
	get := func(handler http.Handler, path string) *httptest.ResponseRecorder {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		return response
	}
	pprofServer := pprofHandler(http.NotFoundHandler())
	probeServer := probeHandler(map[string]*probe{"/healthz": {}})

	expect.Equal(t, "status of the root", get(pprofServer, "/").Code, http.StatusFound)
	expect.Equal(t, "its target", get(pprofServer, "/").Header().Get("Location"), debugpage.Path)
	expect.Equal(t, "status of an unknown path", get(pprofServer, "/metrics").Code, http.StatusNotFound)
	expect.Equal(t, "status of the probes' root", get(probeServer, "/").Code, http.StatusNotFound)
}

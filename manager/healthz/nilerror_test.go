// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package healthz_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/healthz"
)

// A check that returns a nil pointer as its error has failed. Logging that error must not panic.
func TestNilPointerAsErrorFailsTheCheck(t *testing.T) {
	returnsNilPointer := func(*http.Request) error { return (*url.Error)(nil) }
	handler := &healthz.Handler{Checks: map[string]healthz.Checker{"backend": returnsNilPointer}}
	for name, path := range map[string]string{"all checks": "/", "one check": "/backend"} {
		t.Run(name, func(t *testing.T) {
			response := httptest.NewRecorder()

			handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))

			expect.Equal(t, "status", response.Code, http.StatusInternalServerError)
		})
	}
}

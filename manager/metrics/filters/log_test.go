// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// At high verbosity, client-go logs request bodies to the logger in the context. The body of a
// TokenReview contains the token, so it must not reach that logger.
func TestTokenIsNotLoggedAtAnyLevel(t *testing.T) {
	// The fake API server authenticates "token-of-NAME" as NAME, and authorizes only ann.
	tests := map[string]struct {
		token      string
		wantStatus int
	}{
		"authorized":        {token: "token-of-ann", wantStatus: http.StatusOK},
		"not authorized":    {token: "token-of-bob", wantStatus: http.StatusForbidden},
		"not authenticated": {token: "for-another-cluster", wantStatus: http.StatusUnauthorized},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			protectedMetrics := handler(t, newAPIServer(nil))
			var logOutput strings.Builder
			logger := funcr.New(func(_, line string) { logOutput.WriteString(line) }, funcr.Options{Verbosity: 100})
			ctx := logr.NewContext(t.Context(), logger)
			request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil)
			request.Header.Set("Authorization", "Bearer "+tc.token)
			response := httptest.NewRecorder()

			protectedMetrics.ServeHTTP(response, request)

			expect.Equal(t, "status", response.Code, tc.wantStatus)
			if strings.Contains(logOutput.String(), tc.token) {
				t.Errorf("the log contains the token %q:\n%s", tc.token, &logOutput)
			}
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The log says why the API server rejected a token, but never contains the token or a part of it.
// The caller learns only that it is unauthorized.
func TestLogHasTheReasonForARejectedToken(t *testing.T) {
	const token = `the-header.the\payload.the-signature` // quoting changes the backslash
	padding := strings.Repeat("x", 995)                  // a reason is truncated to 1000 characters
	tests := map[string]struct {
		reason     string
		badRequest bool // the reason comes as an HTTP error, not in the TokenReview's status
		wantLogged string
	}{
		"harmless reason":   {reason: "token audiences are invalid", wantLogged: "token audiences are invalid"},
		"no reason":         {reason: "", wantLogged: "the API server gave no reason"},
		"whole token":       {reason: "unknown: " + token, wantLogged: "unknown: [redacted]"},
		"quoted token":      {reason: fmt.Sprintf("unknown: %q", token), wantLogged: "unknown: [redacted]"},
		"part of the token": {reason: "the-signature is wrong", wantLogged: "[redacted] is wrong"},
		"token in an HTTP error": {
			reason:     "cannot parse " + token,
			badRequest: true,
			wantLogged: "cannot parse [redacted]",
		},
		"redaction comes before truncation": {reason: padding + token, wantLogged: padding + "[reda"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			apiServer := serverRejectingTokens(tc.reason, tc.badRequest)
			filter, err := WithAuthenticationAndAuthorization(apiServer.Config(), apiServer.HTTPClient())
			if err != nil {
				t.Fatal(err)
			}
			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{Verbosity: 4})
			protected, err := filter(logger, http.NotFoundHandler())
			if err != nil {
				t.Fatal(err)
			}

			// The second request is rejected from the cache, and must log the same reason.
			for range 2 {
				code, body := call(protected, "Bearer "+token)
				expect.Equal(t, "status", code, http.StatusUnauthorized)
				expect.Equal(t, "body", body, "Unauthorized")
			}

			wantLine := fmt.Sprintf(`"level"=4 "msg"="Authentication failed: bad token" "reason"=%q`, tc.wantLogged)
			expect.Equal(t, "log", lines, []string{wantLine, wantLine})
			expect.Equal(t, "token reviews", apiServer.Count("POST tokenreviews"), 1)
		})
	}
}

func serverRejectingTokens(reason string, badRequest bool) *servertest.Server {
	server := servertest.New()
	server.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
		if badRequest {
			return nil, servertest.Failure(http.StatusBadRequest, metav1.StatusReasonBadRequest, reason)
		}
		review := &authenticationv1.TokenReview{Status: authenticationv1.TokenReviewStatus{Error: reason}}
		return servertest.Reply(http.StatusCreated, review), nil
	})
	return server
}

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

func TestLogHasTheReasonForARejectedToken(t *testing.T) {
	const token = `the-header.the\payload.the-signature`

	for name, c := range map[string]struct {
		reason     string
		badRequest bool
		want       string
	}{
		"another audience":     {reason: "token audiences are invalid", want: "token audiences are invalid"},
		"no reason":            {want: "the API server gave no reason"},
		"the token":            {reason: "unknown: " + token, want: "unknown: [redacted]"},
		"the quoted token":     {reason: fmt.Sprintf("unknown: %q", token), want: "unknown: [redacted]"},
		"a part of the token":  {reason: "the-signature is wrong", want: "[redacted] is wrong"},
		"a bad request":        {reason: "cannot parse " + token, badRequest: true, want: "cannot parse [redacted]"},
		"the token at the cut": {reason: strings.Repeat("x", 995) + token, want: strings.Repeat("x", 995) + "[reda"},
	} {
		t.Run(name, func(t *testing.T) {
			s := servertest.New()
			s.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
				if c.badRequest {
					return nil, servertest.Failure(http.StatusBadRequest, metav1.StatusReasonBadRequest, c.reason)
				}
				review := &authenticationv1.TokenReview{Status: authenticationv1.TokenReviewStatus{Error: c.reason}}
				return servertest.Reply(http.StatusCreated, review), nil
			})
			filter, err := WithAuthenticationAndAuthorization(s.Config(), s.HTTPClient())
			if err != nil {
				t.Fatal(err)
			}

			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{Verbosity: 4})
			h, err := filter(logger, http.NotFoundHandler())
			if err != nil {
				t.Fatal(err)
			}

			for range 2 { // the second result is cached
				code, body := call(h, "Bearer "+token)
				expect.Equal(t, "response", fmt.Sprint(code, " ", body), "401 Unauthorized")
			}

			want := fmt.Sprintf(`"level"=4 "msg"="Authentication failed: bad token" "reason"=%q`, c.want)
			expect.Equal(t, "log", lines, []string{want, want})
			expect.Equal(t, "token reviews", s.Count("POST tokenreviews"), 1)
		})
	}
}

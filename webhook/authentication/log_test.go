// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package authentication_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/authentication"
)

// recordLog replaces the root logger until the test ends. Each line begins with its logger's name.
func recordLog(t *testing.T) *strings.Builder {
	original := log.Log
	t.Cleanup(func() { log.Log = original })

	var logged strings.Builder
	writeLine := func(name, line string) { logged.WriteString(name + " " + line + "\n") }
	log.Log = funcr.New(writeLine, funcr.Options{Verbosity: 5})
	return &logged
}

// The log shows the result of each TokenReview, but never a valid token, which is a credential.
func TestOutcomeIsLoggedWithoutTheToken(t *testing.T) {
	// guard is a handler that accepts validToken, and calls panic("secret") for panicToken.
	const validToken, panicToken = "good", "panic"
	tests := map[string]struct{ token, wantLog string }{
		"authenticated":     {token: validToken, wantLog: `"requestID"="u" "authenticated"=true`},
		"result of a panic": {token: panicToken, wantLog: `"requestID"="u" "authenticated"=false`},
		"value of a panic":  {token: panicToken, wantLog: "panic: secret"},
		"empty token":       {token: "", wantLog: `"error"="token is empty" "code"=400`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			logged := recordLog(t)
			hook := &authentication.Webhook{Handler: authentication.HandlerFunc(guard)}
			tokenReview := review("v1", tc.token) // has the UID "u"
			request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(tokenReview))
			request.Header.Set("Content-Type", "application/json")

			hook.ServeHTTP(httptest.NewRecorder(), request)

			expect.Contains(t, "log", logged.String(), tc.wantLog)
			if strings.Contains(logged.String(), strconv.Quote(validToken)) {
				t.Errorf("the log contains the token %q:\n%s", validToken, logged)
			}
		})
	}
}

func TestLoggedPanicNamesItsRequest(t *testing.T) {
	var logged string
	logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	panicking := func(context.Context, authentication.Request) authentication.Response { panic("bug") }
	hook := &authentication.Webhook{Handler: authentication.HandlerFunc(panicking)}
	var request authentication.Request
	request.UID = "42"

	response := hook.Handle(logr.NewContext(t.Context(), logger), request)

	expect.Equal(t, "authenticated", response.Status.Authenticated, false)
	expect.Contains(t, "log", logged, `"requestID"="42"`)
}

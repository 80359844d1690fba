// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// A request that the API server has given up leaves one line, whatever context WithContextFunc
// gives to the handler. The line lacks the handler's message, which can quote a password.
func TestAbandonedRequestIsLogged(t *testing.T) {
	active := t.Context()
	ended, cancel := context.WithCancel(active)
	cancel()
	tests := map[string]struct {
		requestCtx, handlerCtx context.Context
		wantLines              int
	}{
		"in time":                       {requestCtx: active, handlerCtx: active, wantLines: 0},
		"timed out":                     {requestCtx: ended, handlerCtx: ended, wantLines: 1},
		"the handler does not notice":   {requestCtx: ended, handlerCtx: active, wantLines: 1},
		"the handler has its own limit": {requestCtx: active, handlerCtx: ended, wantLines: 0},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var logged string
			logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
			hook := &admission.Webhook{
				Handler:         answering(admission.Denied("hunter2 is too short")),
				WithContextFunc: func(context.Context, *http.Request) context.Context { return tc.handlerCtx },
				LogConstructor:  func(logr.Logger, *admission.Request) logr.Logger { return logger },
			}
			body := strings.NewReader(`{"request":{"uid":"u"}}`)
			request := httptest.NewRequestWithContext(tc.requestCtx, http.MethodPost, "/", body)
			request.Header.Set("Content-Type", "application/json")

			hook.ServeHTTP(httptest.NewRecorder(), request)

			expect.Equal(t, "lines about a timeout", strings.Count(logged, "stopped waiting"), tc.wantLines)
			expect.Equal(t, "logged passwords", strings.Count(logged, "hunter2"), 0)
		})
	}
}

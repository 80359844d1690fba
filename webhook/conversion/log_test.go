// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/conversion"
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

func TestCauseOfAFailureIsLogged(t *testing.T) {
	scheme := gadgets()
	handler := conversion.NewWebhookHandler(scheme, nil)
	// one builds a Gadget from its API version, a field and that field's value.
	// Converting a v1 Gadget with seconds=-2 calls panic("secret of a gadget").
	panickingGadget := one("v1", "seconds", -2)
	validGadget := one("v1", "seconds", 1)
	reviewWithPanic := review("v1", "example.com/v2", panickingGadget, validGadget) // has the UID "u1"

	tests := map[string]struct{ body, wantLog string }{
		"empty body":         {body: "", wantLog: "request body is empty"},
		"invalid JSON":       {body: "{", wantLog: "couldn't decode"},
		"too deep":           {body: strings.Repeat("[", 513), wantLog: "more than 512 levels"},
		"value of a panic":   {body: reviewWithPanic, wantLog: `secret of a gadget" "requestID"="u1"`},
		"number of failures": {body: reviewWithPanic, wantLog: `"failed"=1 "objects"=2`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			logged := recordLog(t)

			post(handler, tc.body)

			loggerName, lines, _ := strings.Cut(logged.String(), " ")
			expect.Equal(t, "logger", loggerName, "conversion-webhook")
			expect.Contains(t, "log", lines, tc.wantLog)
		})
	}

	t.Run("a logger in the context takes precedence", func(t *testing.T) {
		logged := recordLog(t)
		ctx := log.IntoContext(t.Context(), log.Log.WithName("from-context"))
		emptyRequest := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil)

		handler.ServeHTTP(httptest.NewRecorder(), emptyRequest)

		loggerName, _, _ := strings.Cut(logged.String(), " ")
		expect.Equal(t, "logger", loggerName, "from-context")
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"math"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"gomodules.xyz/jsonpatch/v2"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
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

// handlerThatAdds returns a handler whose patch adds value at path.
func handlerThatAdds(path string, value float64) admission.Handler {
	return answering(admission.Patched("", jsonpatch.NewOperation("add", path, value)))
}

// Whatever becomes of a request, the logger "admission" reports it.
func TestOutcomeIsLogged(t *testing.T) {
	tests := map[string]struct {
		handler admission.Handler
		object  string
		wantLog string
	}{
		"allowed": {
			handler: handlerThatAdds("/a", 1),
			object:  "{}",
			wantLog: "Handling an admission request",
		},
		"denied": {
			handler: answering(admission.Denied("no")),
			object:  "{}",
			wantLog: `"requestID"="u" "allowed"=false "code"=403`,
		},
		"patch cannot be encoded": {
			handler: handlerThatAdds("/a", math.NaN()),
			object:  "{}",
			wantLog: "unsupported value: NaN",
		},
		"patch cannot be applied for the next handler": {
			handler: admission.MultiMutatingHandler(handlerThatAdds("/absent/b", 1), handlerThatAdds("/a", 1)),
			object:  "{}",
			wantLog: `"handler"=1`,
		},
		"invalid JSON":       {object: "{", wantLog: `"code"=400 "requestID"="u"`},
		"object too deep":    {object: nestedJSON(258, "1"), wantLog: `"error"="the object has more than 256`},
		"nil handler panics": {handler: nil, object: "{}", wantLog: "nil pointer dereference"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			logged := recordLog(t)
			hook := (&admission.Webhook{Handler: tc.handler}).WithRecoverPanic(true)

			post(hook, []byte(`{"request":{"uid":"u","object":`+tc.object+"}}"))

			loggerName, lines, _ := strings.Cut(logged.String(), " ")
			expect.Equal(t, "logger", loggerName, "admission")
			expect.Contains(t, "log", lines, tc.wantLog)
		})
	}
}
